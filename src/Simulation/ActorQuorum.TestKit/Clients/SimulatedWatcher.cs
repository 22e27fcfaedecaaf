using System.Text;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;

namespace ActorQuorum.TestKit.Clients;

/// <summary>
/// The watch workload of a <see cref="SimulationRun"/>: a client that watches a random key range. When its node stops, and also at random
/// times, it resumes from the next revision on another node. It checks that it receives every committed change in its range exactly once
/// and in order, unless the change was compacted before it was read.
/// </summary>
internal sealed class SimulatedWatcher(SimulatedCluster cluster, SplitMix64 random, CommittedChanges committed)
{
    private const int MaxChanges = 8;
    private const int DelayDoublings = 11;
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_maxGap = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_maxConnectionTime = TimeSpan.FromSeconds(6);

    /// <summary>Key ranges as in etcd: an empty end means a single key, and <c>\0</c> means all keys from the start key on.</summary>
    private static readonly (string Key, string End)[] s_ranges = [("k1", ""), ("k", "l"), ("k1", "k4"), ("k2", "\0")];
    private readonly WatchOptions _options = ChooseOptions(random);
    private TimeSpan _maxDelay = TimeSpan.FromMilliseconds(random.PickPowerOfTwo(DelayDoublings));
    private readonly List<KeyVersion> _changes = [];
    private SimulatedNode? _node;

    /// <summary>The node's actors when the watch was opened. A restart replaces them, which reveals that the watch is dead.</summary>
    private RaftActors? _actors;
    private Watch? _watch;
    private TimeSpan _reconnectAt;
    private long _nextRevision = 1;

    /// <summary>The position in the list of all committed changes up to which each change was delivered or skipped.</summary>
    private int _nextChangeIndex;
    private bool _isCatchingUp;

    public bool IsUpToDate => FindUndelivered(long.MaxValue) is null;

    /// <summary>Makes the watcher read quickly and stay on one member, which must then deliver all remaining changes.</summary>
    public void StartCatchingUp()
    {
        _isCatchingUp = true;
        _maxDelay = TimeSpan.FromMilliseconds(1);
        _reconnectAt = TimeSpan.Zero;
    }

    public void Start() => cluster.Simulation.After(random.Below(s_checkInterval), CheckConnection);

    private static WatchOptions ChooseOptions(SplitMix64 random)
    {
        var (key, end) = random.Pick(s_ranges);
        return new(new(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(end)))
        {
            SkipsPuts = random.OneIn(6), SkipsDeletes = random.OneIn(6),
        };
    }

    /// <summary>Reconnects if the node has stopped or it is time to switch nodes.</summary>
    private void CheckConnection()
    {
        if (_node is null || _node.Actors != _actors || !_node.IsRunning || cluster.Now >= _reconnectAt) Connect();
        Start();
    }

    private void Connect()
    {
        _watch?.Dispose();
        _watch = null;
        var nodes = _isCatchingUp ? cluster.Members : cluster.Nodes;
        var node = random.Pick(nodes);
        if (!node.IsRunning) return;
        _node = node;
        _actors = node.Actors;
        _reconnectAt = _isCatchingUp ? TimeSpan.MaxValue : cluster.Now + random.Between(s_checkInterval, s_maxConnectionTime);
        Watch? watch = null;
        watch = _watch = node.Watches.Open(_options, _nextRevision, () => ReadLater(watch!));
        ReadLater(watch);
        cluster.Coverage.Watches++;
    }

    private void ReadLater(Watch watch) => cluster.Simulation.After(random.Below(_maxDelay), () =>
    {
        if (watch == _watch && _node!.Actors == _actors) Read(watch);
    });

    private void Read(Watch watch, bool mayDelay = true)
    {
        _changes.Clear();
        WatchState state;
        try
        {
            state = watch.Read(_changes, 1 + (int)random.Below(MaxChanges), long.MaxValue);
        }
        catch (ValueUnavailableException failure) when (failure.Problem == ValueProblem.Corrupt)
        {
            _reconnectAt = cluster.Now;
            return;
        }

        if (state == WatchState.Closed) return;
        if (state == WatchState.Compacted)
        {
            RestartAfterCompaction(watch);
            return;
        }

        if (mayDelay && !_isCatchingUp && _changes.Count > 0 && cluster.SlowReads is { } slow && slow.Random.OneIn(4))
            slow.ContinueLater(_node!, () => DeliverAfterSlowRead(watch, state, slow));
        else
            Deliver(watch, state);
    }

    /// <summary>
    /// Delivers changes after a simulated slow read. If compaction has freed their values in the meantime, this reads the changes again, as
    /// the production watch service does. The second attempt must succeed.
    /// </summary>
    private void DeliverAfterSlowRead(Watch watch, WatchState state, SlowReads slow)
    {
        if (watch != _watch) return;
        slow.Coverage.SlowEvents++;
        if (TryLoadValues(watch) is { Problem: ValueProblem.Deleted } failure)
        {
            slow.Check(_node!, failure);
            watch.NextRevision = _changes[0].ModRevision;
            Read(watch, mayDelay: false);
        }
        else
        {
            Deliver(watch, state);
        }
    }

    private void Deliver(Watch watch, WatchState state)
    {
        if (TryLoadValues(watch) is { } failure)
        {
            if (failure.Problem != ValueProblem.Corrupt) throw CreateViolation($"needs a value that has been freed");

            // The watch must resume, possibly on another member.
            _reconnectAt = cluster.Now;
            return;
        }

        foreach (var change in _changes) Verify(change, watch);
        if (FindUndelivered(watch.NextRevision) is { } missed)
            throw CreateViolation($"missed {missed}, and continues at revision {watch.NextRevision}");
        _nextRevision = watch.NextRevision;
        if (state == WatchState.Behind) ReadLater(watch);
        else if (random.OneIn(2)) Wait(watch);
        else cluster.Simulation.After(random.Below(s_maxGap), () => Wait(watch));
    }

    /// <summary>Loads the values of the pending changes, and returns the exception if one is unavailable, or null on success.</summary>
    private ValueUnavailableException? TryLoadValues(Watch watch)
    {
        try
        {
            foreach (var change in _changes) _ = (change.Value, watch.GetPrevious(change)?.Value);
            return null;
        }
        catch (ValueUnavailableException failure)
        {
            return failure;
        }
    }

    /// <summary>Waits for changes, or reads again if some have arrived since the last read.</summary>
    private void Wait(Watch watch)
    {
        if (watch == _watch && !watch.TryWait()) ReadLater(watch);
    }

    private void Verify(KeyVersion change, Watch watch)
    {
        var expected = FindUndelivered(long.MaxValue);
        var value = change.IsLive ? Encoding.UTF8.GetString(change.Value.Span) : null;
        var previous = watch.GetPrevious(change);
        var actual = new CommittedChange(
            change.ModRevision, Encoding.UTF8.GetString(change.Key), value,
            previous is null ? expected?.Previous : Encoding.UTF8.GetString(previous.Value.Span));
        if (actual != expected) throw CreateViolation($"got {actual}, expected {expected}");
        _nextChangeIndex++;
        cluster.Coverage.Watched++;
    }

    /// <summary>Recovers from a compaction by skipping the lost changes and watching again from the compacted revision.</summary>
    private void RestartAfterCompaction(Watch watch)
    {
        if (watch.NextRevision >= watch.CompactedRevision)
            throw CreateViolation($"was ended at revision {watch.NextRevision}, but the compacted revision is {watch.CompactedRevision}");
        _nextRevision = watch.CompactedRevision;
        while (_nextChangeIndex < committed.All.Count && committed.All[_nextChangeIndex].Revision < _nextRevision) _nextChangeIndex++;
        cluster.Coverage.WatchesCompacted++;
        Connect();
    }

    /// <summary>Returns the next undelivered change in the range, if its revision is less than <paramref name="below"/>.</summary>
    private CommittedChange? FindUndelivered(long below)
    {
        for (; _nextChangeIndex < committed.All.Count; _nextChangeIndex++)
        {
            var change = committed.All[_nextChangeIndex];
            if (change.Revision >= below) return null;
            if (_options.Keys.Contains(Encoding.UTF8.GetBytes(change.Key))
                && !(change.Value is null ? _options.SkipsDeletes : _options.SkipsPuts))
            {
                return change;
            }
        }

        return null;
    }

    private GuaranteeViolationException CreateViolation(FormattableString description) => new(
        "WatchesMissNothing",
        FormattableString.Invariant($"a watch of {Encoding.UTF8.GetString(_options.Keys.Start.Span)} on {_node!.Name} ")
            + FormattableString.Invariant(description));
}
