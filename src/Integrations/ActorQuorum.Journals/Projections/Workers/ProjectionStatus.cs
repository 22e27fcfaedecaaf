using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The health of a projection as one application process sees it. <see cref="ProjectionProcess"/> reports what it has read, the health
/// check reads <see cref="Problem"/>, and <see cref="MayWork"/> decides whether the process runs workers. Any thread can read it.
/// </summary>
/// <remarks>
/// The projection counts as healthy only if every slice (hash partition of the persistence IDs) has a worker that keeps up, in this
/// process or another one, and if that information is recent. The information has three sources: this process's workers, the keys through
/// which the processes divide the slices (<see cref="ProjectionCoordination"/>), and the state that each cluster of the journal stores
/// about the projection (<see cref="ProjectionRegistration"/>).
/// </remarks>
internal sealed class ProjectionStatus(ProjectionSettings projection, ProjectionWorkerPool workerPool, string processId)
{
    public const string Starting = "A worker is starting.";
    public const string CatchingUp = "A worker is catching up.";

    private static readonly TimeSpan s_maxPollAge = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxUnreadChangeAge = TimeSpan.FromSeconds(2);

    /// <summary>Null until the coordination keys have been read.</summary>
    private volatile Observation? _lastObservation;

    /// <summary>Why the last request for the coordination keys failed, or null if it succeeded.</summary>
    private volatile ProjectionProblem? _coordinationError;

    /// <summary>When a watch first showed that the coordination keys have changed since they were last read, or zero.</summary>
    private long _unreadChangeAt;

    private string? _lastLoggedText;
    private bool _wasLate;

    /// <summary>One poller for each cluster of the journal.</summary>
    public IReadOnlyList<RegistrationPoller> Pollers { get; private set; } = [];

    public OffsetSource? OffsetSource => _lastObservation?.Coordination.OffsetSource;

    public int Workers => workerPool.Workers.Count;

    /// <summary>The largest lag of this process's workers, or the time for which some slices have had no worker, if longer.</summary>
    public TimeSpan Lag => workerPool.Workers.Select(worker => worker.Lag).Append(TimeWithoutWorker).Max();

    /// <summary>Whether the lag exceeds its limit, not counting workers that are still catching up after their start.</summary>
    public bool IsLate =>
        TimeWithoutWorker > projection.MaxLag || workerPool.Workers.Any(worker => worker.Lag > projection.MaxLag && !worker.IsCatchingUp);

    /// <summary>False while the projection is stopped, or is waiting for the new position that an operator has requested.</summary>
    public bool MayWork => FindReasonToStop() is null && !HasResumeRequest;

    /// <summary>
    /// Whether this process's query differs from the registered one. All processes share the offsets, so a worker with another query would
    /// skip events that the registered query selects, even if the deployment is then reverted.
    /// </summary>
    public bool HasOtherQuery => FindQueryMismatch() is not null;

    /// <summary>The problem that this process publishes to the other processes and to the operator, or null.</summary>
    public ProjectionProblem? OwnProblem => FindReasonToStop() ?? FindWorkerProblem();

    /// <summary>The problem that the health check reports, or null if the projection is healthy.</summary>
    public ProjectionProblem? Problem => FindLocalProblems() ?? FindCoverageProblem() ?? FindProblemOfOtherProcess();

    private IEnumerable<ProjectionRegistration> Registrations => Pollers.Select(poller => poller.Latest).OfType<ProjectionRegistration>();

    private bool HasResumeRequest => Registrations.Any(registration => registration.HasResumeRequest);

    private TimeSpan TimeWithoutWorker => _lastObservation?.UnclaimedSince?.Elapsed ?? TimeSpan.Zero;

    /// <summary>Called when a watch reports a change of the coordination keys, which the process then reads again.</summary>
    public void OnChangeSeen() => Interlocked.CompareExchange(ref _unreadChangeAt, Scheduler.Time.GetTimestamp(), 0);

    /// <summary>
    /// Records the coordination keys that were just read, and adds a poller for each cluster that the journal has gained.
    /// </summary>
    public void OnRead(ProjectionCoordination coordination, int clusterCount)
    {
        Volatile.Write(ref _unreadChangeAt, 0);
        while (Pollers.Count < clusterCount) Pollers = [.. Pollers, new(projection, clusterIndex: Pollers.Count)];

        var claimedSlices = coordination.Claims.SelectMany(claim => claim.Slices).Sum(slices => slices.Last - slices.First + 1);
        MonotonicTimestamp? unclaimedSince = null;
        if (claimedSlices < SliceRange.Count && coordination.AllProcessesHaveClaims)
            unclaimedSince = _lastObservation?.UnclaimedSince ?? MonotonicTimestamp.Now;
        _lastObservation = new(coordination, unclaimedSince);
    }

    public void OnSucceeded()
    {
        _coordinationError = null;
        LogChanges();
    }

    public void OnFailed(Exception error)
    {
        _coordinationError = ProjectionProblem.From("It cannot use its keys", error);
        LogChanges();
    }

    /// <summary>
    /// Returns the first problem with the texts of all, or null if there is none. The operator must see them all, because one command such
    /// as <c>--continue</c> accepts them all.
    /// </summary>
    private static ProjectionProblem? Combine(params ProjectionProblem?[] candidates)
    {
        var problems = candidates.OfType<ProjectionProblem>().ToList();
        return problems.Count == 0 ? null : problems[0] with { Text = string.Join(' ', problems.Select(problem => problem.Text)) };
    }

    /// <summary>
    /// Logs the process's problem when it changes, and reports when the lag becomes too large. Workers log their own errors.
    /// </summary>
    private void LogChanges()
    {
        var problem = Combine(FindReasonToStop(), FindOffsetStoreConflict(), FindReadModelDefect(), FindRequestError());
        if (problem is not null && problem.Text != _lastLoggedText) projection.Failed?.Invoke(problem);
        _lastLoggedText = problem?.Text;

        var isLate = IsLate && MayWork;
        if (isLate && !_wasLate) projection.FellBehind();
        _wasLate = isLate;
    }

    /// <summary>Combines all problems that this process has found itself.</summary>
    private ProjectionProblem? FindLocalProblems()
    {
        var reasonToStop = FindReasonToStop();
        var pendingResume = HasResumeRequest
            ? new ProjectionProblem(
                "It gets a new position once all its workers have stopped. If that command was interrupted, run it again.")
            : null;

        // A stopped projection is expected to fall behind. Otherwise, a cluster that does not respond may be why the lag grows.
        var workerProblem = reasonToStop is null ? FindWorkerProblem() : null;
        var causeOfLag = reasonToStop is null && IsLate ? FindCoverageProblem() : null;
        return Combine(
            reasonToStop, FindOffsetStoreConflict(), FindReadModelDefect(), pendingResume, workerProblem, FindRequestError(), causeOfLag);
    }

    /// <summary>Returns why this process must not run workers until an operator decides or a deployment replaces it, or null.</summary>
    private ProjectionProblem? FindReasonToStop()
    {
        var text = FindUntrustedOffsets() ?? Registrations.Select(projection.Advice.DescribeStop).OfType<string>().FirstOrDefault();
        return Combine(text is null ? null : new(text) { NeedsDecision = true }, FindQueryMismatch());
    }

    /// <summary>
    /// Explains why the stored offsets cannot be trusted, or returns null. They record the ID of the Raft cluster that stored them, which a
    /// restore changes. They record zero if another journal has used the projection's name.
    /// </summary>
    private string? FindUntrustedOffsets()
    {
        var coordination = _lastObservation?.Coordination;
        var storedIn = coordination?.OffsetSource?.RaftClusterId;

        // With a resume request, the operator has already decided how to continue.
        if (HasResumeRequest || storedIn is null || storedIn == coordination!.RaftClusterId) return null;
        return storedIn == 0 ? projection.Advice.SharedName : projection.Advice.Restored;
    }

    private ProjectionProblem? FindQueryMismatch()
    {
        var other = Registrations.FirstOrDefault(registration => registration.HasOtherQueryThan(projection.Tag));
        if (other is null) return null;

        // A process that a higher version has replaced only has to end, so it needs no decision.
        return new(projection.Advice.DescribeOtherQuery(projection.Tag, other)) { NeedsDecision = projection.Version >= other.Version };
    }

    /// <summary>Reports that the projection's name is registered with offsets in another store. The projection keeps running.</summary>
    private ProjectionProblem? FindOffsetStoreConflict()
    {
        var coordination = _lastObservation?.Coordination;
        return coordination is null || Registrations.All(coordination.Owns) ? null : new(projection.Advice.OtherStore);
    }

    /// <summary>Reports why the read model may be wrong although the projection keeps running.</summary>
    private ProjectionProblem? FindReadModelDefect()
    {
        var text = projection.Advice.FindDefects([.. Registrations.Select(projection.DropAcceptedDefects)]);
        return text is null ? null : new(text) { NeedsDecision = true };
    }

    /// <summary>Reports a worker of this process that has failed, is too far behind, or is still starting.</summary>
    private ProjectionProblem? FindWorkerProblem()
    {
        var failure = workerPool.Workers.Select(worker => worker.Problem).OfType<ProjectionProblem>().FirstOrDefault();
        if (failure is not null) return failure;
        if (Lag > projection.MaxLag) return new(IsLate ? "A worker is further behind than MaxLag." : CatchingUp);
        return workerPool.Workers.All(worker => worker.KnowsLag) ? null : new(Starting);
    }

    private ProjectionProblem? FindRequestError() =>
        _coordinationError ?? Pollers.Select(poller => poller.Problem).OfType<ProjectionProblem>().FirstOrDefault();

    /// <summary>Reports that some slices have no worker, or that the information is too old to tell.</summary>
    private ProjectionProblem? FindCoverageProblem()
    {
        var observation = _lastObservation;
        if (observation is null || IsOutdated(observation.Coordination))
            return new("Its state is not known, because a cluster or a replica has not responded.");
        return observation.UnclaimedSince is null ? null : new("Some slices are waiting for a worker.");
    }

    private bool IsOutdated(ProjectionCoordination coordination)
    {
        // Another process's claim proves that it is alive only if it has renewed the claim since this process joined.
        if (!coordination.IsConfirmedFor(processId)) return true;

        var changedAt = Volatile.Read(ref _unreadChangeAt);
        if (changedAt != 0 && Scheduler.Time.GetElapsedTime(changedAt) > s_maxUnreadChangeAge) return true;

        // A poll starts only after the coordination keys were read, so its age also covers those keys.
        return Pollers.Any(poller => poller.Age > s_maxPollAge);
    }

    private ProjectionProblem? FindProblemOfOtherProcess()
    {
        var coordination = _lastObservation?.Coordination;
        if (coordination is null) return null;

        var other = coordination.Claims.Find(claim => claim.Id != processId && claim.Problem.Length > 0);
        if (other is not null) return new($"In another process: {other.Problem}");
        return coordination.AllProcessesHaveClaims
            ? null
            : new("Another process is starting, or is too old to register and so misses the events that actors delete.");
    }

    /// <param name="Coordination">The coordination keys as they were last read.</param>
    /// <param name="UnclaimedSince">
    /// The timestamp since which no process has claimed some of the slices, or null if all are claimed.
    /// </param>
    private sealed record Observation(ProjectionCoordination Coordination, MonotonicTimestamp? UnclaimedSince);
}
