using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine.Index;

/// <summary>
/// Lets an index go on editing its nodes after a freeze. A journal adds a key to another leaf for each event, and most frozen roots are
/// never read, so copying those leaves would be wasted. The first reader of a deferred root builds its own tree instead: it adds the
/// versions in the history to the last tree that was really frozen. This needs a history that no compaction cuts.
/// </summary>
internal sealed class DeferredTrees
{
    /// <summary>The most versions that a reader must add.</summary>
    private const int MaxVersions = 8192;

    /// <summary>After a read, nothing is deferred for this many versions. So steady readers rarely build a tree.</summary>
    private const int PauseVersions = 4 * MaxVersions;

    /// <summary>The size of a leaf. Each added version can copy one.</summary>
    private const int LeafBytes = 600;

    private Frozen _last;
    private long _pausedUntil;
    private long _builtBytes;
    private bool _hasSeries;
    private volatile bool _wasRead;

    /// <summary>An upper bound for the memory of the trees that readers have built lately. Any thread can read it.</summary>
    public long BuiltBytes => Volatile.Read(ref _builtBytes);

    public void OnPutInSeries() => _hasSeries = true;

    /// <summary>Returns the tree of the history's last revision. If it is null, the caller must freeze the root.</summary>
    public Lazy<IndexNode>? TryDefer(IndexNode root, KeyHistory history, long versionsWritten)
    {
        if (_wasRead)
        {
            _wasRead = false;
            _pausedUntil = versionsWritten + PauseVersions;
        }

        var isPaused = versionsWritten < _pausedUntil;
        if (!isPaused) Volatile.Write(ref _builtBytes, 0);
        var isComplete = history.Pending.Count == 0;
        var isWorthwhile = _hasSeries && !isPaused && versionsWritten - _last.VersionsWritten <= MaxVersions;
        if (isWorthwhile && isComplete && history == _last.History) return Defer(_last, history.Revision);
        _last = isComplete ? new(root, history, history.Revision, versionsWritten) : default;
        _hasSeries = false;
        return null;
    }

    private Lazy<IndexNode> Defer(Frozen start, long revision) => new(() => Build(start, revision), LazyThreadSafetyMode.PublicationOnly);

    private IndexNode Build(Frozen start, long revision)
    {
        _wasRead = true;

        // No node of the frozen tree has this edition, even if a revert has put an earlier reader's nodes into the index.
        var edition = -revision;
        var root = start.Root;
        var reader = start.History.ReadFrom(start.Revision + 1);
        var versions = 0L;
        for (; reader.MoveNext() && reader.Current.ModRevision <= revision; versions++)
            root = new TreeEdit(reader.Current.Key, revision, edition, RunSet.Empty) { Existing = reader.Current }.ApplyTo(root);
        Interlocked.Add(ref _builtBytes, versions * LeafBytes);
        return root;
    }

    private readonly record struct Frozen(IndexNode Root, KeyHistory History, long Revision, long VersionsWritten);
}
