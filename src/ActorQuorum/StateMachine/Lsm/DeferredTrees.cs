using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>An optimization of the <see cref="KeyIndex"/> that builds read snapshots of its copy-on-write B+tree lazily.</summary>
/// <remarks>
/// Normally, freezing the tree for readers forces later writes to copy each node that they touch. A journal adds a key to a different leaf
/// for each event, and most frozen roots are never read, so those copies would be wasted. While such inserts arrive, the index keeps
/// editing its nodes in place and hands out a deferred root instead. The first reader of that root builds its own tree, by replaying the
/// history on top of the last tree that was really frozen. This requires a history that compaction does not truncate.
/// </remarks>
internal sealed class DeferredTrees
{
    /// <summary>The maximum number of versions that a reader must replay.</summary>
    private const int MaxVersions = 8192;

    /// <summary>
    /// After a deferred root has been read, deferring pauses for this many versions, so that frequent readers rarely have to build a tree.
    /// </summary>
    private const int PauseVersions = 4 * MaxVersions;

    /// <summary>The memory size of a leaf. Each replayed version can copy one leaf.</summary>
    private const int LeafBytes = 600;

    /// <summary>The last tree that was really frozen, from which readers replay.</summary>
    private Frozen _lastFrozen;
    private long _pausedUntil;
    private long _builtBytes;
    private bool _hasSeriesInserts;
    private volatile bool _wasRead;

    /// <summary>An upper bound for the memory of the trees that readers have built lately. Any thread can read it.</summary>
    public long BuiltBytes => Volatile.Read(ref _builtBytes);

    /// <summary>
    /// Reports an insert at the end of a key series, such as a journal event. Deferring is only worthwhile while such inserts arrive.
    /// </summary>
    public void OnPutInSeries() => _hasSeriesInserts = true;

    /// <summary>Returns a lazily built tree for the history's last revision, or null if the caller must really freeze the root.</summary>
    public Lazy<IndexNode>? TryDefer(IndexNode root, KeyHistory history, long versionsWritten)
    {
        if (_wasRead)
        {
            _wasRead = false;
            _pausedUntil = versionsWritten + PauseVersions;
        }

        var isPaused = versionsWritten < _pausedUntil;
        if (!isPaused) Volatile.Write(ref _builtBytes, 0);

        // A reader can replay only complete revisions, and only from the same history object as the last frozen tree (a flush starts a new
        // one).
        var isComplete = history.Pending.Count == 0;
        var isWorthwhile = _hasSeriesInserts && !isPaused && versionsWritten - _lastFrozen.VersionsWritten <= MaxVersions;
        if (isWorthwhile && isComplete && history == _lastFrozen.History) return Defer(_lastFrozen, history.Revision);
        _lastFrozen = isComplete ? new(root, history, history.Revision, versionsWritten) : default;
        _hasSeriesInserts = false;
        return null;
    }

    private Lazy<IndexNode> Defer(Frozen start, long revision) => new(() => Build(start, revision), LazyThreadSafetyMode.PublicationOnly);

    private IndexNode Build(Frozen start, long revision)
    {
        _wasRead = true;

        // An edit modifies nodes of its own generation in place, and copies all others. This generation is unique, so the edits below never
        // modify a shared node: the index's own generations are never negative, and each deferred root has a different revision.
        var generation = -revision;
        var root = start.Root;
        var reader = start.History.ReadFrom(start.Revision + 1);
        var versions = 0L;
        for (; reader.MoveNext() && reader.Current.ModRevision <= revision; versions++)
            root = new TreeEdit(reader.Current.Key, revision, generation, LayerStack.Empty) { Existing = reader.Current }.ApplyTo(root);
        Interlocked.Add(ref _builtBytes, versions * LeafBytes);
        return root;
    }

    private readonly record struct Frozen(IndexNode Root, KeyHistory History, long Revision, long VersionsWritten);
}
