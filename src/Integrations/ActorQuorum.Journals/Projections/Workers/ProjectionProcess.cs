using System.Globalization;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Runs this process's share of a projection's workers, and rebalances them among the application's replicas, much like a Kafka consumer
/// group. Each worker handles a range of slices (hash partitions of the persistence IDs).
/// </summary>
/// <remarks>
/// Each process keeps a leased key, and runs these steps every second and after each change:
/// <list type="number">
/// <item>Read the projection's coordination keys (<see cref="ProjectionCoordination"/>).</item>
/// <item>Assign the workers round-robin in the order of the processes' keys. The newest process decides the number of workers, so that a
/// rolling deployment can change it.</item>
/// <item>Stop the workers that now belong to another process.</item>
/// <item>Claim the assigned slices that no other process claims, and start their workers.</item>
/// </list>
/// A worker can still be running after its claim has expired with its lease. Its successor then rewrites the offset key, which makes the
/// old worker's commits fail (see <see cref="WorkerOffsets"/>).
/// </remarks>
internal sealed class ProjectionProcess
{
    public const int MaxWorkers = SliceRange.Count;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly ProjectionSettings _projection;
    private readonly int _workerCount;
    private readonly TimeSpan _timeToLive;
    private readonly string _id = FormattableString.Invariant($"{Scheduler.NewId():x16}");
    private readonly ChangeSignal _changed = new();
    private readonly TaskCompletionSource _started = new(Scheduler.ContinueLater);
    private readonly ProjectionWorkerPool _workerPool;

    /// <summary>Stops the projection if the cluster has returned to older data and lost events that were already handled.</summary>
    private readonly RollbackGuard _rollbackGuard;

    /// <summary>When the current series of requests for the coordination keys began, or zero if the last request succeeded.</summary>
    private long _waitingSince;

    public ProjectionProcess(ProjectionSettings projection, int workers, TimeSpan timeToLive)
    {
        _projection = projection;
        _workerCount = workers;
        _timeToLive = timeToLive;
        _rollbackGuard = new(projection);
        _workerPool = new(projection with { HandleAsync = _rollbackGuard.HandleAsync }, _changed.Set);
        Status = new(projection, _workerPool, _id);
    }

    public ProjectionStatus Status { get; }

    /// <summary>Completes after the first attempt to register the projection.</summary>
    public Task Started => _started.Task;

    /// <summary>Whether the client cannot connect to any node, so that there is no point in waiting for <see cref="Started"/>.</summary>
    public bool IsClusterDown => _projection.Store.Gateway.Outage is { Cause: FailureCause.CannotConnect };

    private bool HandlesErasures => _projection.HandleErasureAsync is not null;

    /// <summary>Whether the requests for the coordination keys have been failing or hanging for half of the lease's TTL.</summary>
    private bool IsWaitingForKeys
    {
        get
        {
            var since = Volatile.Read(ref _waitingSince);
            return since != 0 && Scheduler.Time.GetElapsedTime(since) >= _timeToLive / 2;
        }
    }

    /// <summary>Takes part in the projection until it is stopped.</summary>
    /// <param name="stop">Lets the workers finish their batches, and then releases their slices.</param>
    /// <param name="abort">Also cancels the running batches.</param>
    public async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        ProjectionCoordination? coordination = null;
        for (var backoff = Backoff.Patient(); !stop.IsCancellationRequested; await backoff.PauseAsync(stop).AnyContext())
            if (await TryAsync(async () => coordination = await OpenAsync(stop).AnyContext()).AnyContext())
                break;
        if (coordination is null) return;
        _rollbackGuard.Start();
        while (!stop.IsCancellationRequested)
        {
            await WaitForOwnQueryAsync(coordination, stop).AnyContext();
            if (!stop.IsCancellationRequested) await TakePartAsync(coordination, stop, abort).AnyContext();
        }
    }

    private async Task<ProjectionCoordination> OpenAsync(CancellationToken stop) =>
        await _rollbackGuard.CheckEarlierSkipAsync(await ProjectionCoordination.OpenAsync(_projection, stop).AnyContext(), stop)
            .AnyContext();

    /// <summary>
    /// Keeps this process's key and runs its share of the workers. Returns early if another query gets registered.
    /// </summary>
    private async Task TakePartAsync(ProjectionCoordination coordination, CancellationToken stop, CancellationToken abort)
    {
        using var leave = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var count = _workerCount.ToString(CultureInfo.InvariantCulture);
        await new LeasedKey(_projection.Store, coordination.ProcessPrefix + _id, count, _timeToLive, Scheduler.Time)
        {
            Failed = Status.OnFailed,

            // Give up the lease if only keep-alives succeed, because the process could neither handle its slices nor report that.
            CanWork = () => !IsWaitingForKeys,
            WorkAsync = async (lease, lost) =>
            {
                using var aborted = CancellationTokenSource.CreateLinkedTokenSource(lost, abort);
                await WorkAsync(coordination, lease, leave, aborted.Token).AnyContext();
            },
        }.KeepAsync(leave.Token).AnyContext();
    }

    /// <summary>
    /// Waits while the projection is registered for another query. This process must not store its key yet, because the others would assign
    /// slices to it.
    /// </summary>
    private async Task WaitForOwnQueryAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            if (await TryAsync(ReadAsync).AnyContext() && !Status.HasOtherQuery) return;
            _started.TrySetResult();
            await Task.Delay(s_period, Scheduler.Time, stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ReadAsync()
        {
            var clusterCount = (await _projection.Journal.GetTopologyAsync(stop).AnyContext()).Clusters.Length;
            coordination = await coordination.ReadAgainAsync(stop).AnyContext();
            Status.OnRead(coordination, clusterCount);
            foreach (var poller in Status.Pollers) poller.Poll(coordination, isReporter: false, stop);

            // Wait only for the first cluster, which has the query, because the others may be down.
            await Status.Pollers[0].CurrentPoll.AnyContext();
        }
    }

    private async Task WorkAsync(ProjectionCoordination coordination, long lease, CancellationTokenSource leave, CancellationToken lost)
    {
        var stop = leave.Token;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, lost);
        using var ticks = Scheduler.Time.CreateTimer(_ => _changed.Set(), null, s_period, s_period);
        var following = FollowAsync(coordination, ended.Token);
        while (!ended.IsCancellationRequested)
        {
            await TryAsync(() => ReconcileAsync(coordination, lease, ended.Token, lost)).AnyContext();
            if (Status.HasOtherQuery) await leave.SignalAsync().AnyContext();
            await _changed.WaitAsync(ended.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        Volatile.Write(ref _waitingSince, 0);
        var problem = Status.OwnProblem?.StoredText is { } text and not ProjectionStatus.Starting ? text : "";
        await _workerPool.StopAsync().AnyContext();

        // Resolve a pending rollback before leaving. Only this process remembers which offsets it had reached, and a rollback also ends its
        // lease, so that knowledge would be lost if the process were restarted before it gets a new lease.
        if (_rollbackGuard.IsPending) await TryAsync(() => _rollbackGuard.ResolveAsync(coordination, stop)).AnyContext();
        await following.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (!lost.IsCancellationRequested)
            await LeaveAsync(coordination, lease, problem).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task FollowAsync(ProjectionCoordination coordination, CancellationToken stop)
    {
        await using var control = new LocalCopy(_projection.Store, coordination.CoordinationKeys);
        await foreach (var _ in control.FollowAsync(stop).AnyContext())
        {
            Status.OnChangeSeen();
            _changed.Set();
        }
    }

    /// <summary>
    /// One reconciliation step. It depends only on the stored keys, so it also repairs what a failed step has left behind.
    /// </summary>
    private async Task ReconcileAsync(ProjectionCoordination coordination, long lease, CancellationToken stop, CancellationToken lost)
    {
        var clusterCount = (await _projection.Journal.GetTopologyAsync(stop).AnyContext()).Clusters.Length;
        if (_rollbackGuard.IsPending)
        {
            _workerPool.StopAllExcept([]);
            await _rollbackGuard.ResolveAsync(coordination, stop).AnyContext();
        }

        coordination = await TrackAsync(coordination.ReadAgainAsync(stop)).AnyContext();
        _rollbackGuard.OnRead(coordination);

        // The source records the journal and the Raft cluster ID that the offsets belong to, and a different ID stops the projection. The
        // source is missing if somebody has deleted all keys to start over, or if a restored backup predates it.
        var source = coordination.OffsetSource ?? new(
            _projection.Journal.Keys.Prefix, Status.OffsetSource?.RaftClusterId ?? coordination.RaftClusterId, LastResumeRequestId: 0);

        // Accept a restore by recording the current Raft cluster ID in the source, if that is configured, or if the offsets are in a
        // database, where the journal can check them. An ID of zero means that an operator must still choose the first position.
        var followsRestore = _projection.ContinuesAfterRestore
            || (_projection.Database is not null && source.RaftClusterId != OffsetSource.RolledBack);
        if (followsRestore && source.RaftClusterId != 0) source = source.MoveTo(coordination.RaftClusterId);

        // If this process has lost no progress in a start from copies, store the source again, so that later processes do not stop.
        if (source != coordination.OffsetSource || (coordination.HasStartedFromCopies && !_rollbackGuard.IsPending))
        {
            await TrackAsync(coordination.TrySetAsync(source, position: null, stop)).AnyContext();
            return;
        }

        Status.OnRead(coordination, clusterCount);

        // Every process polls the registrations, and the process with the first claim also reports the progress there.
        var isReporter = (coordination.Claims.FirstOrDefault()?.Id ?? _id) == _id;
        foreach (var poller in Status.Pollers) poller.Poll(coordination, isReporter, stop);
        if (!Started.IsCompleted && coordination.IsConfirmedFor(_id)) _ = SignalStartedAsync();

        var wanted = Status.MayWork ? AssignSlices(coordination) : [];
        _workerPool.StopAllExcept(wanted);

        // Start only the wanted ranges that overlap neither a worker of this process nor another process's claim.
        List<SliceRange> taken =
            [.. _workerPool.Slices, .. coordination.Claims.Where(claim => claim.Id != _id).SelectMany(claim => claim.Slices)];
        var free = wanted.FindAll(own => !taken.Exists(other => other.First <= own.Last && own.First <= other.Last));
        var problem = Status.OwnProblem?.StoredText ?? (free.Count > 0 ? ProjectionStatus.Starting : "");
        var claim = new ProcessClaim(_id, [.. _workerPool.Slices, .. free], problem) { HandlesErasures = HandlesErasures };
        if (free.Count == 0 && coordination.IsClaimCurrent(claim, lease)) return;
        if (!await TrackAsync(coordination.TryClaimAsync(claim, lease, stop)).AnyContext()) return;
        free.ForEach(own => _workerPool.Start(coordination.OffsetPrefix, own, lease, () => _rollbackGuard.IsPending, lost));
    }

    /// <summary>Awaits a request for the coordination keys, and records for how long no such request has succeeded.</summary>
    private async Task<T> TrackAsync<T>(Task<T> request)
    {
        Interlocked.CompareExchange(ref _waitingSince, Scheduler.Time.GetTimestamp(), 0);
        var result = await request.AnyContext();
        Volatile.Write(ref _waitingSince, 0);
        return result;
    }

    private async Task SignalStartedAsync()
    {
        await Task.WhenAll(Status.Pollers.Select(poller => poller.CurrentPoll)).AnyContext();
        _started.TrySetResult();
    }

    /// <summary>
    /// Returns the slices of the workers that this process should run. The value of the newest process's key is the total number of
    /// workers.
    /// </summary>
    private List<SliceRange> AssignSlices(ProjectionCoordination coordination)
    {
        var all = coordination.Processes;
        var processIndex = all.FindIndex(entry => $"{entry.Key}" == coordination.ProcessPrefix + _id);
        var wanted = all.MaxBy(entry => entry.CreateRevision)?.Value.ToString();
        if (!int.TryParse(wanted, CultureInfo.InvariantCulture, out var count) || count is < 1 or > MaxWorkers) count = _workerCount;
        var own = Enumerable.Range(0, count).Where(worker => processIndex >= 0 && worker % all.Count == processIndex);
        return [.. own.Select(worker => SliceRange.ForWorker(worker, count))];
    }

    /// <summary>Releases this process's slices and reports the final position, because no other process may be left to report it.</summary>
    private async Task LeaveAsync(ProjectionCoordination coordination, long lease, string problem)
    {
        using var timeout = new CancellationTokenSource(_projection.Store.Leases.LeaveTimeout, Scheduler.Time);
        coordination = await coordination.ReadAgainAsync(timeout.Token).AnyContext();
        await coordination.TryClaimAsync(new(_id, [], problem) { HandlesErasures = HandlesErasures }, lease, timeout.Token).AnyContext();
        coordination = await coordination.ReadAgainAsync(timeout.Token).AnyContext();
        foreach (var poller in Status.Pollers) poller.Poll(coordination, isReporter: true, timeout.Token);
        await Task.WhenAll(Status.Pollers.Select(poller => poller.CurrentPoll)).WaitAsync(timeout.Token).AnyContext();
    }

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step().AnyContext();
            Status.OnSucceeded();
            return true;
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException or StaleRouteException or OperationCanceledException)
        {
            if (e is QuorumException or InvalidDataException) Status.OnFailed(e);
            return false;
        }
    }
}
