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
/// <item>Read the projection's coordination keys (<see cref="ProjectionFolder"/>).</item>
/// <item>Assign the workers round-robin in the order of the processes' keys. The newest process decides the number of workers, so that a
/// rolling deployment can change it.</item>
/// <item>Stop the workers that now belong to another process.</item>
/// <item>Claim the assigned slices that no other process claims, and start their workers.</item>
/// </list>
/// If a claim has expired with its lease while its worker still runs, the new worker fences it through <see cref="WorkerOffsets"/>.
/// </remarks>
internal sealed class ProjectionProcess
{
    public const int MaxWorkers = SliceRange.Count;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly ProjectionPlan _plan;
    private readonly int _workers;
    private readonly TimeSpan _timeToLive;
    private readonly string _id = FormattableString.Invariant($"{Scheduler.NewId():x16}");
    private readonly ChangeSignal _changed = new();
    private readonly TaskCompletionSource _begun = new(Scheduler.ContinueLater);
    private readonly WorkerCrew _crew;
    private readonly RollbackGuard _rollbacks;

    /// <summary>When the current series of attempts to read the coordination keys began, or zero if the last attempt succeeded.</summary>
    private long _readingSince;

    public ProjectionProcess(ProjectionPlan plan, int workers, TimeSpan timeToLive)
    {
        _plan = plan;
        _workers = workers;
        _timeToLive = timeToLive;
        _rollbacks = new(plan);
        _crew = new(plan with { HandleAsync = _rollbacks.HandleAsync }, _changed.Set);
        Status = new(plan, _crew, _id);
    }

    public ProjectionStatus Status { get; }

    /// <summary>Completes after the first attempt to register the projection.</summary>
    public Task Begun => _begun.Task;

    /// <summary>Whether the client cannot connect to any node, so that there is no point in waiting for <see cref="Begun"/>.</summary>
    public bool IsClusterDown => _plan.Store.Gateway.Outage is { Cause: FailureCause.CannotConnect };

    /// <summary>Takes part in the projection until it is stopped.</summary>
    /// <param name="stop">Lets the workers finish their batches, and then releases their slices.</param>
    /// <param name="abort">Also cancels the running batches.</param>
    public async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        ProjectionFolder? folder = null;
        for (var pauses = Backoff.Patient(); !stop.IsCancellationRequested; await pauses.PauseAsync(stop).AnyContext())
            if (await TryAsync(async () => folder = await ProjectionFolder.OpenAsync(_plan, stop).AnyContext()).AnyContext())
                break;
        if (folder is null) return;
        _rollbacks.Start();
        _rollbacks.WarnOfEarlierSkip(folder);
        if (folder.HasOlderReplica) await WaitForOlderReplicasAsync(folder, stop).AnyContext();
        var count = _workers.ToString(CultureInfo.InvariantCulture);
        await new LeasedKey(_plan.Store, folder.ProcessPrefix + _id, count, _timeToLive, Scheduler.Time)
        {
            Failed = Status.OnFailed,

            // Give up the lease if keep-alives succeed but reads fail, because the process could neither handle its slices nor report that.
            CanWork = () => Volatile.Read(ref _readingSince) is var since
                && (since == 0 || Scheduler.Time.GetElapsedTime(since) < _timeToLive / 2),
            WorkAsync = async (lease, lost) =>
            {
                using var aborted = CancellationTokenSource.CreateLinkedTokenSource(lost, abort);
                await WorkAsync(folder, lease, stop, aborted.Token).AnyContext();
            },
        }.KeepAsync(stop).AnyContext();
    }

    /// <summary>
    /// Waits while a replica of an older release runs a different query. This process must not store its key yet, because the others would
    /// assign slices to it.
    /// </summary>
    private async Task WaitForOlderReplicasAsync(ProjectionFolder folder, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var isKnown = await TryAsync(ReadAsync).AnyContext() && (!folder.HasOlderReplica || Status.Registrars[0].Latest is not null);
            if (isKnown && !Status.WaitsForOlderReplicas) return;
            _begun.TrySetResult();
            await Task.Delay(s_period, Scheduler.Time, stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ReadAsync()
        {
            var clusters = (await _plan.Journal.GetViewAsync(stop).AnyContext()).Parts.Length;
            folder = await folder.ReadAgainAsync(stop).AnyContext();
            Status.OnRead(folder, clusters);
            foreach (var registrar in Status.Registrars) registrar.Poll(folder, reports: false, stop);

            // Wait only for the first cluster, which has the query, because the others may be down.
            await Status.Registrars[0].Round.AnyContext();
        }
    }

    private async Task WorkAsync(ProjectionFolder folder, long lease, CancellationToken stop, CancellationToken lost)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, lost);
        using var ticks = Scheduler.Time.CreateTimer(_ => _changed.Set(), null, s_period, s_period);
        var following = FollowAsync(folder, ended.Token);
        while (!ended.IsCancellationRequested)
        {
            await TryAsync(() => StepAsync(folder, lease, ended.Token, lost)).AnyContext();
            await _changed.WaitAsync(ended.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        Volatile.Write(ref _readingSince, 0);
        var problem = Status.OwnProblem?.StoredText is { } text and not ProjectionStatus.Starting ? text : "";
        await _crew.StopAsync().AnyContext();

        // Resolve a rollback now. It has ended the lease, and the process could be restarted in the seconds until the next lease.
        if (_rollbacks.IsPending) await TryAsync(() => _rollbacks.ResolveAsync(folder, stop)).AnyContext();
        await following.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (!lost.IsCancellationRequested) await LeaveAsync(folder, lease, problem).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task FollowAsync(ProjectionFolder folder, CancellationToken stop)
    {
        await using var control = new LocalCopy(_plan.Store, folder.Control);
        await foreach (var _ in control.FollowAsync(stop).AnyContext()) _changed.Set();
    }

    /// <summary>
    /// One reconciliation step. It depends only on the stored keys, so it also repairs what a failed step has left behind.
    /// </summary>
    private async Task StepAsync(ProjectionFolder folder, long lease, CancellationToken stop, CancellationToken lost)
    {
        var clusters = (await _plan.Journal.GetViewAsync(stop).AnyContext()).Parts.Length;
        if (_rollbacks.IsPending)
        {
            _crew.Keep([]);
            await _rollbacks.ResolveAsync(folder, stop).AnyContext();
        }

        Interlocked.CompareExchange(ref _readingSince, Scheduler.Time.GetTimestamp(), 0);
        folder = await folder.ReadAgainAsync(stop).AnyContext();
        Volatile.Write(ref _readingSince, 0);
        _rollbacks.OnRead(folder);

        // The source is missing if somebody has deleted all keys to start over, or if a restored backup predates it.
        var source = folder.Source ?? new(_plan.Journal.Keys.Prefix, Status.Source?.RaftId ?? folder.RaftId, Order: 0);
        if (_plan.ContinuesAfterRestore && source.RaftId != 0) source = source.MoveTo(folder.RaftId);
        if (source != folder.Source)
        {
            await folder.TrySetAsync(source, position: null, stop).AnyContext();
            return;
        }

        Status.OnRead(folder, clusters);
        var reports = (folder.Claims.FirstOrDefault()?.Id ?? _id) == _id;
        foreach (var registrar in Status.Registrars) registrar.Poll(folder, reports, stop);
        if (!Begun.IsCompleted && folder.IsConfirmedFor(_id)) _ = BeginAsync();

        var wanted = Status.MayWork ? Deal(folder) : [];
        _crew.Keep(wanted);
        List<SliceRange> taken = [.. _crew.Slices, .. folder.Claims.Where(claim => claim.Id != _id).SelectMany(claim => claim.Slices)];
        var free = wanted.FindAll(own => !taken.Exists(other => other.First <= own.Last && own.First <= other.Last));
        var problem = Status.OwnProblem?.StoredText ?? (free.Count > 0 ? ProjectionStatus.Starting : "");
        var claim = new ProcessClaim(_id, [.. _crew.Slices, .. free], problem) { QueryId = _plan.QueryId };
        if (free.Count == 0 && folder.Has(claim, lease)) return;
        if (!await folder.TryClaimAsync(claim, lease, stop).AnyContext()) return;
        free.ForEach(own => _crew.Start(folder.OffsetPrefix, own, lease, read => _rollbacks.IsPending || Status.MustRestart(read), lost));
    }

    private async Task BeginAsync()
    {
        await Task.WhenAll(Status.Registrars.Select(registrar => registrar.Round)).AnyContext();
        _begun.TrySetResult();
    }

    private List<SliceRange> Deal(ProjectionFolder folder)
    {
        var all = folder.Processes;
        var place = all.FindIndex(entry => $"{entry.Key}" == folder.ProcessPrefix + _id);
        var wanted = all.MaxBy(entry => entry.CreateRevision)?.Value.ToString();
        if (!int.TryParse(wanted, CultureInfo.InvariantCulture, out var count) || count is < 1 or > MaxWorkers) count = _workers;
        var own = Enumerable.Range(0, count).Where(worker => place >= 0 && worker % all.Count == place);
        return [.. own.Select(worker => SliceRange.ForWorker(worker, count))];
    }

    /// <summary>Releases this process's slices and reports the final position, because no other process may be left to report it.</summary>
    private async Task LeaveAsync(ProjectionFolder folder, long lease, string problem)
    {
        using var timeout = new CancellationTokenSource(_plan.Store.Leases.LeaveTimeout, Scheduler.Time);
        folder = await folder.ReadAgainAsync(timeout.Token).AnyContext();
        await folder.TryClaimAsync(new(_id, [], problem) { QueryId = _plan.QueryId }, lease, timeout.Token).AnyContext();
        foreach (var registrar in Status.Registrars) registrar.Poll(folder, reports: true, timeout.Token);
        await Task.WhenAll(Status.Registrars.Select(registrar => registrar.Round)).WaitAsync(timeout.Token).AnyContext();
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
