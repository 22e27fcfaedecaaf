using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>Reads the changes from a revision on: to the end of the older runs if it is in them, and otherwise from memory.</summary>
/// <remarks>
/// The changes are ordered by revision, so a watch of a few quiet keys would read all others too. After many such changes, the reader
/// looks at the versions of its own keys instead, and jumps to their revisions. It spends no more on that than it has wasted so far.
/// </remarks>
internal struct ChangeReader : IDisposable
{
    /// <summary>After this many changes of other keys, a search by key is worth a try.</summary>
    private const int MinUnwanted = 256;

    private readonly WatchSource _source;
    private readonly WatchOptions _options;
    private readonly IKeyReader? _published;
    private IEnumerator<KeyChange>? _stored;
    private KeyHistory.Reader _recent;
    private KeyChange _change;
    private int _unwanted;
    private int _maxUnwanted;

    /// <summary>The revisions up to <see cref="_searchedRevision"/> in which the watch's keys have changed. Null before a search.</summary>
    private SortedSet<long>? _wanted;

    private long _searchedRevision;

    /// <param name="source">The changes.</param>
    /// <param name="revision">The first revision.</param>
    /// <param name="options">The watch.</param>
    /// <param name="published">A recent view, whose tree has the keys of the changes in memory.</param>
    public ChangeReader(WatchSource source, long revision, WatchOptions options, IKeyReader? published = null)
    {
        _source = source;
        _options = options;
        _published = published;
        _maxUnwanted = MinUnwanted;
        ReadsFiles = revision <= source.History.Start;
        Open(revision);
        Latest = ReadsFiles ? source.History.Start : _recent.Latest;
    }

    public bool ReadsFiles { get; }

    /// <summary>The last revision that this reader covers.</summary>
    public long Latest { get; }

    public readonly long Revision => ReadsFiles ? _change.Revision : _recent.Current.ModRevision;

    private readonly byte[] Key => ReadsFiles ? _change.Key : _recent.Current.Key;

    /// <summary>Moves to the next change. It can be one of another key.</summary>
    public bool MoveNext()
    {
        if (_unwanted >= _maxUnwanted) SkipUnwanted();
        if (!(ReadsFiles ? MoveInFiles() : _recent.MoveNext()) || Revision > Latest) return false;
        _unwanted = _options.Keys.Contains(Key) ? 0 : _unwanted + 1;
        return true;
    }

    /// <summary>Returns the current change with its predecessor, or null if the watch does not want it.</summary>
    /// <param name="first">The change before it, if the revision has both put and deleted the key.</param>
    public readonly KeyVersion? Load(out KeyVersion? first)
    {
        first = null;
        if (_unwanted > 0) return null;
        var last = ReadsFiles ? _source.Older.Find(_change.Key, _change.Revision) : _recent.Current;
        if (last is null) return null;
        if (MayHaveOpposite(last)) first = Prepare(FindOpposite(last));
        return Prepare(last);
    }

    public readonly void Dispose() => _stored?.Dispose();

    private void Open(long revision)
    {
        _stored?.Dispose();
        if (ReadsFiles) _stored = _source.Older.Changes(revision, KeyRange.Of(_options.Keys)).GetEnumerator();
        else _recent = _source.History.ReadFrom(revision);
    }

    /// <summary>Two runs can list the same key for one revision.</summary>
    private bool MoveInFiles()
    {
        var previous = _change;
        while (_stored!.MoveNext())
        {
            _change = _stored.Current;
            if (_change.CompareTo(previous) != 0) return true;
        }

        return false;
    }

    private void SkipUnwanted()
    {
        var revision = Revision;
        if (revision > _searchedRevision) Search(revision);
        if (revision > _searchedRevision)
        {
            _maxUnwanted *= 2;
            return;
        }

        var later = _wanted!.GetViewBetween(revision, long.MaxValue);
        var next = later.Min > 0 ? later.Min : _searchedRevision + 1;
        if (next > revision) Open(next);
        _unwanted = 0;
    }

    /// <summary>Gives up if the keys have more versions than there were unwanted changes.</summary>
    private void Search(long fromRevision)
    {
        var layers = ReadsFiles ? _source.Older : FindTree();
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

        _wanted = wanted;
        _searchedRevision = ReadsFiles ? Latest : layers.All[0].LastRevision;
    }

    private readonly RunSet? FindTree() =>
        _published is KeyIndexRoot root && root.History == _source.History ? new([new MemoryRun(root)]) : null;

    private readonly bool MayHaveOpposite(KeyVersion last) =>
        ReadsFiles ? !last.IsLive || last.CreateRevision == last.ModRevision : last.Older?.ModRevision == last.ModRevision;

    private readonly KeyVersion? FindOpposite(KeyVersion last) =>
        (ReadsFiles ? _source.Older.FindAll(last.Key, last.ModRevision) : last.ListOf(last.ModRevision))
        .FirstOrDefault(version => version.IsLive != last.IsLive);

    private readonly KeyVersion? Prepare(KeyVersion? change)
    {
        if (change is null || !_options.Includes(change)) return null;
        var before = change.ModRevision - 1;
        var needsPrevious = !_options.SkipsPrevious && (ReadsFiles || change.CoversLive) && change.At(before) is null;
        return needsPrevious && _source.Older.Find(change.Key, before) is { IsLive: true } previous ? change.WithOlder(previous) : change;
    }
}
