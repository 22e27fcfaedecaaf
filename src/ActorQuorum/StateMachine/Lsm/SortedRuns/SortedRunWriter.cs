using System.Runtime.InteropServices;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Writes a sorted run of the LSM tree for a flush, a merge, an import or a repair. It splits the versions into SSTables of limited size
/// and drops those that are compacted. The versions must arrive in key order, newest first within a key.
/// </summary>
/// <remarks>
/// A file ends between two keys, unless one key has too many versions for it. For that key, the next file then acts like an older layer, so
/// each file is valid on its own. The files are protected from deletion until <see cref="Dispose"/>.
/// </remarks>
/// <param name="store">The store in which the files are created.</param>
/// <param name="watermark">The oldest revision that must stay readable.</param>
/// <param name="below">The layers below the new run.</param>
internal sealed class SortedRunWriter(ValueStore store, CompactionWatermark watermark, LayerStack below) : IDisposable
{
    /// <summary>The memory of a version, besides its key and its value.</summary>
    private const int VersionBytes = 128;

    /// <summary>
    /// Once the versions of one key fill <see cref="FileBytes"/> divided by this number, the key continues in the next file.
    /// </summary>
    private const int KeyDivisor = 4;

    private readonly List<SSTable> _files = [];

    /// <summary>
    /// The readable versions of the current key. They are buffered because only the oldest version tells whether the key is live in older
    /// layers, which affects how the newest is stored.
    /// </summary>
    private readonly List<PlacedVersion> _kept = [];

    private SSTableWriter? _file;
    private KeyVersion? _last;
    private long _keptBytes;

    /// <summary>
    /// Whether the current key's version at the compaction revision has been added, so that its older versions are dropped.
    /// </summary>
    private bool _isKeyComplete;

    /// <summary>The largest size of a file. A single version can exceed it.</summary>
    public long FileBytes { get; init; } = store.IndexFileBytes;

    /// <summary>
    /// The space to leave free on the disk, in addition to the reserve. If it is negative, the writer may use that much of the reserve.
    /// </summary>
    public long KeptFreeBytes { get; init; }

    /// <summary>Returns the location to store for a version's value, or null to store the value inline.</summary>
    public Func<KeyVersion, ValueReference?> LocateValue { get; init; } = static version => version.Reference;

    /// <summary>The complete files.</summary>
    public IReadOnlyList<SSTable> Files => _files;

    public long WrittenBytes => _files.Sum(file => file.Metadata.SizeBytes) + (_file?.File.SizeBytes ?? 0);

    /// <summary>Whether a file may end between the last version and the next.</summary>
    public bool CanEndBefore(KeyVersion next) => _last is not null && (!next.HasKey(_last.Key) || HasTooManyVersions(next));

    /// <summary>Whether the caller must call <see cref="EndFile"/> before it adds the next version.</summary>
    public bool MustEndBefore(KeyVersion next) => _last is not null && (next.HasKey(_last.Key) ? HasTooManyVersions(next) : IsFull());

    /// <summary>Returns the position between the last version and the next.</summary>
    public CutPoint GetCutBefore(KeyVersion next) =>
        next.HasKey(_last!.Key) ? new(next.Key, next.ModRevision) : new(KeyRange.Separate(_last.Key, next.Key).ToArray());

    /// <exception cref="Platform.Files.DiskFullException">The disk is full.</exception>
    public void Add(KeyVersion version)
    {
        if (_last is not null && !version.HasKey(_last.Key)) EndKey(next: null);
        Invariant.Check(_last is null || version.ModRevision <= _last.ModRevision, "a key's versions are not ordered from new to old");
        _last = version;
        if (_isKeyComplete) return;
        var reference = LocateValue(version);
        _kept.Add(new(version, reference));
        _keptBytes += VersionBytes + version.Key.Length + (reference is null ? version.ValueLength : 0);
        _isKeyComplete = version.ModRevision <= watermark.For(version.Key);
    }

    /// <summary>Completes the current file incrementally, if it has any keys, yielding the size of each row.</summary>
    /// <param name="next">The version that follows, or null.</param>
    public IEnumerable<int> EndFile(KeyVersion? next)
    {
        if (_last is not null) EndKey(next is not null && next.HasKey(_last.Key) ? next : null);
        if (_file is null) yield break;
        foreach (var rowBytes in _file.Complete()) yield return rowBytes;
        _files.Add(_file.Result!);
        _file.Dispose();
        _file = null;
    }

    /// <summary>Like <see cref="EndFile"/>, but completes the file in one call.</summary>
    public void EndFileAtOnce(KeyVersion? next)
    {
        using var rows = EndFile(next).GetEnumerator();
        while (rows.MoveNext())
        {
        }
    }

    /// <summary>
    /// Ends the last file. With <paramref name="requiresFile"/>, it writes an empty file if there is no other, because the manifest in a
    /// snapshot must list at least one SSTable.
    /// </summary>
    public void Complete(bool requiresFile)
    {
        EndFileAtOnce(next: null);
        if (requiresFile && _files.Count == 0) _file = new(store, KeptFreeBytes);
        EndFileAtOnce(next: null);
    }

    /// <summary>Deletes the files, because nothing will use them.</summary>
    public void Abandon()
    {
        _file?.Dispose();
        if (_file is not null) store.Files.Delete(_file.File);
        _file = null;
        foreach (var file in _files) store.Files.Delete(file.File);
        _files.Clear();
    }

    /// <summary>Allows the files to be garbage-collected. If they are to be used, the published state must already refer to them.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file?.File.State = ValueFileState.Sealed;
        foreach (var file in _files) file.File.State = ValueFileState.Sealed;
    }

    /// <summary>Whether the current key must continue in the next file. Versions of the same revision are never separated.</summary>
    private bool HasTooManyVersions(KeyVersion next) =>
        !_isKeyComplete && KeyDivisor * _keptBytes >= FileBytes && next.ModRevision < _last!.ModRevision;

    /// <summary>Whether the file should end, leaving enough capacity for the versions of the next key.</summary>
    private bool IsFull() =>
        (_file?.SizeBytes ?? 0) + _keptBytes >= FileBytes - (FileBytes / KeyDivisor) || _file?.BufferedBytes >= store.Options.SortBytes;

    /// <summary>Writes the buffered versions of the current key.</summary>
    /// <param name="next">The key's next version, if that goes to another file.</param>
    private void EndKey(KeyVersion? next)
    {
        var compacted = watermark.For(_last!.Key);
        var shadowsLive = next?.IsLive ?? _last.ShadowsLive;
        var replaced = next is null ? FindReplaced(_last) : ReplacedVersionInfo.Of(next);

        // Drop a compacted tombstone, unless it must still hide a live version in an older layer.
        var oldest = _kept[^1].Version;
        if (!oldest.IsLive && oldest.ModRevision < compacted && !shadowsLive) _kept.RemoveAt(_kept.Count - 1);
        if (_kept.Count > 0)
        {
            _file ??= new(store, KeptFreeBytes);
            _file.AddKey(CollectionsMarshal.AsSpan(_kept), shadowsLive, replaced, compacted);
        }

        _kept.Clear();
        _keptBytes = 0;
        _isKeyComplete = false;
        _last = null;
    }

    /// <summary>
    /// Describes the live version in an older layer that a key's oldest version replaced, which is needed to compute the size of the
    /// history. Returns the default if there is none or its size does not count (it is compacted, or belongs to a journal key). Files of
    /// the first format do not store the description, so it may have to be looked up.
    /// </summary>
    private ReplacedVersionInfo FindReplaced(KeyVersion oldest)
    {
        if (_isKeyComplete || !oldest.ShadowsLive || CompactionWatermark.IsJournal(oldest.Key)) return default;
        if (oldest.Replaced.IsLive) return oldest.Replaced;
        var previous = below.FindLive(oldest.Key);
        Invariant.Check(previous is not null, $"a version of revision {oldest.ModRevision} covers a key that the older runs lack");
        return ReplacedVersionInfo.Of(previous);
    }
}
