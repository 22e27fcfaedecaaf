using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// Where watches read changes from: the in-memory history of the active memtable, and the layers of the LSM tree below it
/// (<paramref name="Older"/>).
/// </summary>
internal sealed record WatchSource(KeyHistory History, CompactedRevision Compacted, LayerStack Older)
{
    /// <summary>
    /// The oldest revision that an open watch can still read. It can be below the compaction revision, because history is retained for
    /// lagging watches.
    /// </summary>
    public CompactionWatermark Retained => Compacted.Watermark with { All = History.Oldest };

    /// <summary>
    /// Returns the history of the active or frozen memtable that contains a revision, or null if the revision is on disk.
    /// </summary>
    public KeyHistory? FindHistory(long revision) => revision > History.Start ? History : FindSealed(revision);

    private KeyHistory? FindSealed(long revision) =>
        Older.All.OfType<Memtable>().FirstOrDefault(run => run.History.Start < revision && revision <= run.History.Revision)?.History;
}

/// <summary>
/// Manages the watches of a store, and wakes a waiting watch when a key in its range changes. Changes are matched against the watches
/// on the thread pool, so the cost of a write does not depend on the number of watches.
/// </summary>
internal sealed class WatchHub(KeyHistory history, CompactedRevision compacted) : IThreadPoolWorkItem
{
    private const int VersionsPerBatch = 4096;
    private readonly Lock _gate = new();
    private readonly WatchGroups _groups = new();
    private readonly DeferredLockWatches _deferred = new();
    private readonly List<WatchGroup> _found = [];
    private readonly List<Watch> _ready = [];
    private volatile WatchSource _source = new(history, compacted, LayerStack.Empty);
    private volatile bool _isStopped;
    private volatile bool _isSuspended;
    private int _count;
    private int _waiting;
    private int _isScheduled;

    /// <summary>All changes up to this revision have been matched against the waiting watches.</summary>
    private long _matchedRevision;

    /// <summary><see cref="Published"/> includes at least this revision.</summary>
    private long _publishedRevision;

    /// <summary>Schedules an action on another thread. Null selects the thread pool.</summary>
    public Action<Action>? Run { get; set; }

    /// <summary>Called on any thread after a watch was opened.</summary>
    public Action? OnOpened { get; set; }

    /// <summary>How much recent history a compaction keeps in memory while watches are open.</summary>
    public long RetainedBytes { get; set; } = 64 << 20;

    /// <summary>Reads the values of changes.</summary>
    public ValueReader Reader { get; set; } = ValueReader.Direct;

    /// <summary>How many bytes of values a watch in this process may load from the disk at once.</summary>
    public long MaxLoadedBytes { get; set; } = long.MaxValue;

    /// <summary>The budget for those values while they are loaded.</summary>
    public MemoryBudget Memory { get; init; } = MemoryBudget.Unlimited;

    /// <summary>The revisions that are pinned while they are being delivered.</summary>
    public WatchHolds Holds { get; } = new();

    public WatchSource Source => _source;

    /// <summary>The index of the published state, which a lagging watch uses to search for its keys.</summary>
    public IKeyReader? Published { get; set; }

    public bool IsStopped => _isStopped || _isSuspended;

    public int Count => Volatile.Read(ref _count);

    private bool HasUnmatchedChanges => Volatile.Read(ref _waiting) > 0 && _source.History.Revision > Volatile.Read(ref _matchedRevision);

    /// <summary>Opens a watch.</summary>
    /// <param name="options">The keys and filters of the watch.</param>
    /// <param name="from">The first revision, which can be in the future, or 0 to start at the next revision.</param>
    /// <param name="onReady">Called on any thread when a waiting watch has something to read. It must not block.</param>
    /// <param name="now">The revision at which the client asked for the watch, if that was before this call.</param>
    /// <param name="waiterPrefix">See <see cref="Watch.WaiterPrefix"/>.</param>
    public Watch Open(WatchOptions options, long from, Action onReady, long? now = null, ByteString? waiterPrefix = null)
    {
        // Count the watch before reading the revision, so that a concurrent compaction keeps the recent history.
        Interlocked.Increment(ref _count);
        var watch = new Watch(this, options, from, now) { OnReady = onReady, WaiterPrefix = waiterPrefix };
        lock (_gate) _groups.Add(watch);
        OnOpened?.Invoke();
        return watch;
    }

    /// <summary>
    /// Returns the oldest revision that a compaction must keep for lagging watches, or the current <paramref name="revision"/> if there
    /// are no watches. Only the thread that modifies the store may call this method.
    /// </summary>
    /// <param name="revision">The current revision.</param>
    /// <param name="isExact">
    /// Whether to retain no history when all watches are up to date, instead of always <see cref="RetainedBytes"/>. Use it if large values
    /// are stored in files, because a few small delete events could otherwise keep any number of those values on the disk.
    /// </param>
    public long GetOldestNeeded(long revision, bool isExact = false)
    {
        if (Count == 0) return revision;
        var recent = _source.History.FindRecent(RetainedBytes);
        return Math.Min(Holds.Oldest, isExact ? Math.Max(recent, FindRevisionReadByAll()) : recent);
    }

    /// <summary>
    /// Returns a revision that all watches have read. Returns zero if that is unknown, because a watch is still reading or another thread
    /// holds the lock. Deferred watches are woken, so that they do not keep a compaction waiting.
    /// </summary>
    public long FindRevisionReadByAll()
    {
        if (!_gate.TryEnter()) return 0;
        var deferred = _deferred.ToArray();
        foreach (var watch in deferred) StopWaiting(watch);
        var matched = _waiting == Count ? _matchedRevision : 0;
        _gate.Exit();
        foreach (var watch in deferred) watch.OnReady();
        return matched;
    }

    /// <summary>Wakes the watches affected by new changes. Only the thread that modifies the store may call this method.</summary>
    /// <param name="published">The index that readers now see.</param>
    /// <param name="revision">The revision of that index.</param>
    public void NotifyChanges(IKeyReader? published, long revision)
    {
        Published = published;
        Volatile.Write(ref _publishedRevision, revision);

        // Prevents a lost wakeup: either this thread sees a watch that is starting to wait, or that watch sees the new revision.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _waiting) > 0) Schedule();
    }

    /// <summary>Switches to the history of a newly installed snapshot, or to new LSM layers with the same content.</summary>
    public void ReplaceSource(KeyHistory history, CompactedRevision compacted, LayerStack older) =>
        _source = new(history, compacted, older);

    /// <summary>Closes all watches when the node stops.</summary>
    public void Stop()
    {
        _isStopped = true;
        SetSuspended(true);
    }

    /// <summary>
    /// While suspended, all watches are closed, including newly opened ones. This is used when the store's state may be wrong.
    /// </summary>
    public void SetSuspended(bool isSuspended)
    {
        var woken = new List<Watch>();
        lock (_gate)
        {
            _isSuspended = isSuspended;
            WakeAll(woken);
        }

        foreach (var watch in woken) watch.OnReady();
    }

    /// <summary>
    /// Returns the revision up to which a waiting watch has seen all changes. Returns null if the watch is not waiting, because it may
    /// then have unread changes.
    /// </summary>
    public long? GetProgress(Watch watch)
    {
        var woken = new List<Watch>();
        long? progress;
        lock (_gate)
        {
            while (HasUnmatchedChanges) MatchBatch(woken);
            if (_deferred.Contains(watch)) Wake(watch, watch.NextRevision, woken);
            progress = watch.IsWaiting ? Math.Max(_matchedRevision, Math.Min(watch.NextRevision - 1, _source.History.Revision)) : null;
        }

        foreach (var other in woken) other.OnReady();
        return progress;
    }

    void IThreadPoolWorkItem.Execute() => MatchAll();

    /// <summary>Marks a watch as waiting. Returns false if it may have unread changes.</summary>
    internal bool TryWait(Watch watch)
    {
        lock (_gate)
        {
            if (IsStopped || watch.Group is null) return false;

            // Changes are matched only while a watch waits, so the first waiter sets the starting point. A later one must read again if
            // matching has already passed its position.
            if (_waiting == 0) _matchedRevision = Math.Min(watch.NextRevision - 1, _source.History.Revision);
            else if (_matchedRevision >= watch.NextRevision) return false;
            watch.IsWaiting = true;
            watch.Group.WaitingCount++;
            Interlocked.Increment(ref _waiting);
        }

        if (HasUnmatchedChanges) Schedule();
        return true;
    }

    internal void Close(Watch watch)
    {
        lock (_gate)
        {
            if (watch.Group is null) return;
            if (watch.IsWaiting) StopWaiting(watch);
            _groups.Remove(watch);
        }

        Interlocked.Decrement(ref _count);
    }

    private void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 1) return;
        if (Run is { } run) run(MatchAll);
        else ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Matches all new changes against the waiting watches. Runs on one thread at a time.</summary>
    private void MatchAll()
    {
        do
        {
            while (HasUnmatchedChanges)
            {
                // Release the lock between batches, so that other callers are not blocked for long.
                lock (_gate) MatchBatch(_ready);
                foreach (var watch in _ready) watch.OnReady();
                _ready.Clear();
            }

            Interlocked.Exchange(ref _isScheduled, 0);
        }
        while (HasUnmatchedChanges && Interlocked.Exchange(ref _isScheduled, 1) == 0);
    }

    private void MatchBatch(List<Watch> woken)
    {
        var (source, first, versions) = (_source, _matchedRevision + 1, 0);
        if (source.FindHistory(first) is not { } memory)
        {
            // The changes are not in memory, so wake all watches and let each read them itself.
            WakeAll(woken);
            Volatile.Write(ref _matchedRevision, source.History.Start);
            return;
        }

        var reader = memory.ReadFrom(first);
        var matchedRevision = reader.Latest;

        // The history can be ahead of the published index, which then cannot show who holds a lock after these changes.
        var index = Volatile.Read(ref _publishedRevision) >= matchedRevision ? Published : null;
        while (reader.MoveNext())
        {
            var change = reader.Current;
            if (++versions > VersionsPerBatch && change.ModRevision > first)
            {
                // Stop at a revision boundary. The next batch starts again at the beginning of this revision.
                matchedRevision = change.ModRevision - 1;
                break;
            }

            _groups.Find(change.Key, _found);
            foreach (var group in _found) Wake(group, change, first, index, woken);
            _found.Clear();
        }

        // If revisions were compacted before they could be matched, or were skipped by a restore, any watch may be affected. Wake them all,
        // so that each can check its own position.
        if (source.Retained.Highest > first || source.History.Gaps.HasEndBetween(first, matchedRevision)) WakeAll(woken);
        _deferred.EndBatch();
        while (_deferred.FindOverdue(matchedRevision) is { } overdue) Wake(overdue, first, woken);
        Volatile.Write(ref _matchedRevision, matchedRevision);
    }

    private void Wake(WatchGroup group, KeyVersion change, long first, IKeyReader? index, List<Watch> woken)
    {
        // A txn can both put and delete a key. The history lists only the last change, but a filter may pass the other one.
        var hasChangedTwice = change.Older?.ModRevision == change.ModRevision;
        foreach (var watch in group.Watches)
        {
            // Skip watches that start at a later revision.
            if (!watch.IsWaiting || change.ModRevision < watch.NextRevision) continue;
            if (!hasChangedTwice && !watch.Options.Accepts(change)) continue;
            if (index is not null && _deferred.CanDefer(watch, change, index))
            {
                Advance(watch, first);
                _deferred.Add(watch, first);
            }
            else
            {
                Wake(watch, first, woken);
            }
        }
    }

    private void WakeAll(List<Watch> woken)
    {
        foreach (var group in _groups.All)
        {
            foreach (var watch in group.Watches)
            {
                if (watch.IsWaiting) Wake(watch, _matchedRevision + 1, woken);
            }
        }
    }

    /// <summary>Skips the revisions before <paramref name="first"/>, which have no changes for a watch unless it was deferred.</summary>
    private void Advance(Watch watch, long first)
    {
        if (!_deferred.Contains(watch)) watch.NextRevision = Math.Max(watch.NextRevision, first);
    }

    private void Wake(Watch watch, long first, List<Watch> woken)
    {
        Advance(watch, first);
        StopWaiting(watch);
        woken.Add(watch);
    }

    private void StopWaiting(Watch watch)
    {
        _deferred.Remove(watch);
        watch.IsWaiting = false;
        watch.Group!.WaitingCount--;
        Interlocked.Decrement(ref _waiting);
    }
}
