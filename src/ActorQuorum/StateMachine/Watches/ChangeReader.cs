using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// Reads the store's changes in revision order for a <see cref="Watch"/>. If the start revision is in the older layers of the LSM tree
/// (<see cref="WatchSource.Older"/>, mostly SSTables), it reads to the end of those layers, and otherwise it reads the in-memory history.
/// </summary>
/// <remarks>
/// Changes are ordered by revision, so a watch on a few rarely changed keys would have to read the changes of all other keys too. After
/// many such unwanted changes, the reader looks up the versions of the watched keys instead, and jumps to their revisions. That search is
/// abandoned once it costs more than the unwanted changes did.
/// </remarks>
internal struct ChangeReader : IDisposable
{
    /// <summary>After this many consecutive changes of other keys, a search by key is attempted.</summary>
    private const int MinUnwantedInMemory = 16;

    /// <summary>A search in the older layers costs more, because it reads a block of each SSTable run.</summary>
    private const int MinUnwantedInFiles = 256;

    private readonly WatchSource _source;
    private readonly WatchOptions _options;
    private readonly IKeyReader? _published;
    private IEnumerator<KeyChange>? _layerChanges;
    private KeyHistory.Reader _historyReader;
    private KeyChange _change;

    /// <summary>The change after <see cref="_change"/> in the older layers. Null before the first read, and at their end.</summary>
    private KeyChange? _nextChange;

    /// <summary>Whether the current change is a single put of a new key, which has neither an opposite nor a previous version.</summary>
    private bool _isOnlyCreation;

    /// <summary>The number of consecutive changes of unwatched keys. It is zero if the current change is wanted.</summary>
    private int _unwanted;
    private int _maxUnwanted;

    /// <summary>The revisions up to <see cref="_searchedRevision"/> in which the watch's keys have changed. Null before a search.</summary>
    private SortedSet<long>? _wantedRevisions;

    private long _searchedRevision;

    /// <param name="source">The changes.</param>
    /// <param name="revision">The first revision.</param>
    /// <param name="options">The watch.</param>
    /// <param name="published">A recent view of the index, whose memtable is used to search the in-memory changes by key.</param>
    public ChangeReader(WatchSource source, long revision, WatchOptions options, IKeyReader? published = null)
    {
        _source = source;
        _options = options;
        _published = published;
        ReadsFiles = revision <= source.History.Start;
        _maxUnwanted = ReadsFiles ? MinUnwantedInFiles : MinUnwantedInMemory;
        Open(revision);
        Latest = ReadsFiles ? source.History.Start : _historyReader.Latest;
    }

    public bool ReadsFiles { get; }

    /// <summary>The last revision that this reader covers.</summary>
    public long Latest { get; }

    public readonly long Revision => ReadsFiles ? _change.Revision : _historyReader.Current.ModRevision;

    private readonly byte[] Key => ReadsFiles ? _change.Key : _historyReader.Current.Key;

    /// <summary>Moves to the next change, which may belong to a key that is not watched.</summary>
    public bool MoveNext()
    {
        if (_unwanted >= _maxUnwanted) SkipUnwanted();
        if (!(ReadsFiles ? MoveInFiles() : _historyReader.MoveNext()) || Revision > Latest) return false;
        _unwanted = _options.Keys.Contains(Key) ? 0 : _unwanted + 1;
        return true;
    }

    /// <summary>Returns the current change, linked to its previous version, or null if the watch excludes it.</summary>
    /// <param name="first">If one transaction both put and deleted the key, the earlier of those two changes. Otherwise null.</param>
    public readonly KeyVersion? Load(out KeyVersion? first)
    {
        first = null;
        if (_unwanted > 0) return null;
        var last = ReadsFiles ? _source.Older.Find(_change.Key, _change.Revision) : _historyReader.Current;
        if (last is null) return null;
        if (!_isOnlyCreation && MayHaveOpposite(last)) first = Prepare(FindOpposite(last));
        return Prepare(last);
    }

    public readonly void Dispose() => _layerChanges?.Dispose();

    private void Open(long revision)
    {
        _layerChanges?.Dispose();
        _nextChange = null;
        if (ReadsFiles) _layerChanges = _source.Older.Changes(revision, KeyRange.Of(_options.Keys)).GetEnumerator();
        else _historyReader = _source.History.ReadFrom(revision);
    }

    /// <summary>Skips duplicates, because two layers can list the same key for one revision.</summary>
    private bool MoveInFiles()
    {
        if ((_nextChange ?? ReadChange()) is not { } change) return false;
        _change = change;

        // A replaced or deleted version would add to the history, which is not measured for the keys of journals.
        _isOnlyCreation = change.NetKeys == 1 && change.History == default && !CompactionWatermark.IsJournal(change.Key);
        for (_nextChange = ReadChange(); _nextChange?.CompareTo(change) == 0; _nextChange = ReadChange()) _isOnlyCreation = false;
        return true;
    }

    private readonly KeyChange? ReadChange() => _layerChanges!.MoveNext() ? _layerChanges.Current : null;

    private void SkipUnwanted()
    {
        var revision = Revision;
        if (revision > _searchedRevision) Search(revision);
        if (revision > _searchedRevision)
        {
            // The search gave no result, so wait twice as long before the next attempt.
            _maxUnwanted *= 2;
            return;
        }

        var later = _wantedRevisions!.GetViewBetween(revision, long.MaxValue);
        var next = later.Min > 0 ? later.Min : _searchedRevision + 1;
        if (next > revision) Open(next);
        _unwanted = 0;
    }

    /// <summary>
    /// Collects the revisions in which the watched keys changed. It stops without a result if they have more versions than there were
    /// unwanted changes.
    /// </summary>
    private void Search(long fromRevision)
    {
        var layers = ReadsFiles ? _source.Older : FindMemtable();
        if (layers is null) return;
        var keys = KeyRange.Of(_options.Keys);
        SortedSet<long> wanted = [];
        var rowsLeft = _maxUnwanted;
        for (var at = 0; at < layers.All.Length; at++)
        {
            if (layers.All[at].LastRevision < fromRevision) continue;
            foreach (var version in layers.VersionsOf(at, keys.From).TakeWhile(version => !keys.EndsBefore(version.Key)))
            {
                rowsLeft--;
                if (rowsLeft < 0) return;
                if (version.ModRevision >= fromRevision) wanted.Add(version.ModRevision);
            }
        }

        _wantedRevisions = wanted;
        _searchedRevision = ReadsFiles ? Latest : layers.All[0].LastRevision;
    }

    private readonly LayerStack? FindMemtable() =>
        _published is KeyIndexRoot root && root.History == _source.History ? new([new Memtable(root)]) : null;

    /// <summary>
    /// Whether the same transaction may have both put and deleted this key. In memory, the link to the previous version shows that. In the
    /// older layers, it is possible only if the last change is a delete or creates the key.
    /// </summary>
    private readonly bool MayHaveOpposite(KeyVersion last) =>
        ReadsFiles ? !last.IsLive || last.CreateRevision == last.ModRevision : last.Older?.ModRevision == last.ModRevision;

    /// <summary>
    /// Returns a put if <paramref name="last"/> is a delete, or a delete if it is a put, of the same key in the same revision. Null if
    /// there is none.
    /// </summary>
    private readonly KeyVersion? FindOpposite(KeyVersion last) =>
        (ReadsFiles ? _source.Older.FindAll(last.Key, last.ModRevision) : last.ListAtRevision(last.ModRevision))
        .FirstOrDefault(version => version.IsLive != last.IsLive);

    /// <summary>Applies the watch's filters, and links the change to its previous version if that is in an older layer.</summary>
    private readonly KeyVersion? Prepare(KeyVersion? change)
    {
        if (change is null || !_options.Includes(change)) return null;
        var before = change.ModRevision - 1;

        // Look the previous version up only if the client wants it, the older layers can have it (ShadowsLive means that the key exists
        // there), and the change is not already linked to it.
        var needsPrevious = !_options.SkipsPrevious && (ReadsFiles ? !_isOnlyCreation : change.ShadowsLive) && change.At(before) is null;
        return needsPrevious && _source.Older.Find(change.Key, before) is { IsLive: true } previous ? change.WithOlder(previous) : change;
    }
}
