using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Derives the health of a whole projection from what one process has read, for health checks and logs, and decides whether the process may
/// run workers. It reports no problem only if every slice (hash partition of the persistence IDs) has a worker that keeps up, and that
/// information is recent. Any thread can read it.
/// </summary>
/// <remarks>
/// Terms:
/// <list type="bullet">
/// <item>A projection passes journal events to a handler, usually to update a read model.</item>
/// <item>The folder (<c>ProjectionFolder</c>) holds the projection's offsets, and each process's claim on the slices that it
/// handles.</item>
/// <item>An order is an operator's command to resume or reposition the projection.</item>
/// </list>
/// </remarks>
internal sealed class ProjectionStatus(ProjectionPlan plan, ProjectionWorkerPool workerPool, string processId)
{
    public const string Starting = "A worker is starting.";
    public const string CatchingUp = "A worker is catching up.";

    private static readonly TimeSpan s_maxAge = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxUnreadChangeAge = TimeSpan.FromSeconds(2);

    private volatile FolderReading? _reading;
    private volatile ProjectionProblem? _failure;
    private string? _logged;
    private bool _wasLate;

    /// <summary>When a watch first showed that the claims have changed since the last read, or zero.</summary>
    private long _changedAt;

    /// <summary>
    /// One registrar for each cluster of the journal. It polls the projection's registration, which is the state that the cluster stores
    /// about it.
    /// </summary>
    public IReadOnlyList<Registrar> Registrars { get; private set; } = [];

    public OffsetSource? Source => _reading?.Folder.Source;

    public int Workers => workerPool.Workers.Count;

    /// <summary>
    /// The largest lag of this process's workers, or the time for which some slices have had no worker, whichever is greater.
    /// </summary>
    public TimeSpan Lag => workerPool.Workers.Select(worker => worker.Lag).Append(UnassignedDuration).Max();

    /// <summary>Whether the lag exceeds its limit, not counting workers that are still catching up after their start.</summary>
    public bool IsLate =>
        UnassignedDuration > plan.MaxLag || workerPool.Workers.Any(worker => worker.Lag > plan.MaxLag && !worker.IsCatchingUp);

    public bool MayWork => Halt is null && !HasOrder;

    /// <summary>
    /// Whether this replica's query differs from the registered one. All replicas share the offsets, so a worker with another query would
    /// skip events that the registered query selects, even if the deploy is then reverted.
    /// </summary>
    public bool HasOtherQuery => QueryMismatchProblem is not null;

    /// <summary>
    /// The problem that this process publishes to the other processes and to the operator. It is the first of these that applies: the
    /// projection is halted, a worker has failed, the lag exceeds its limit, or a worker is still starting.
    /// </summary>
    public ProjectionProblem? OwnProblem => Halt
        ?? workerPool.Workers.Select(worker => worker.Problem).FirstOrDefault(problem => problem is not null)
        ?? (Lag <= plan.MaxLag ? null
            : new ProjectionProblem(IsLate ? "A worker is further behind than MaxLag." : CatchingUp))
        ?? (workerPool.Workers.All(worker => worker.KnowsLag) ? null : new ProjectionProblem(Starting));

    /// <summary>
    /// The problem that the health check reports, or null. This process's own findings come first, then outdated information, and then the
    /// problems of other processes.
    /// </summary>
    public ProjectionProblem? Problem =>
        Combine(Halt, OtherStoreProblem, Defect, PendingOrderProblem, Halt is null ? OwnProblem : null, Failure, CauseOfLag)
            ?? StaleStateProblem ?? OtherProcessProblem;

    /// <summary>A cluster that does not respond makes the lag grow, and the operator needs to know that cause.</summary>
    private ProjectionProblem? CauseOfLag => IsLate && Halt is null ? StaleStateProblem : null;

    private IEnumerable<ProjectionRegistration> Registrations =>
        Registrars.Select(registrar => registrar.Latest).OfType<ProjectionRegistration>();

    /// <summary>Whether an operator's command to resume or reposition the projection is pending.</summary>
    private bool HasOrder => Registrations.Any(stored => stored.HasOrder);

    private TimeSpan UnassignedDuration => _reading?.UnassignedSince is { } since ? Scheduler.Time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Why the projection must not run, or null.</summary>
    private ProjectionProblem? Halt
    {
        get
        {
            var text = Registrations.Select(plan.Remedies.FindHalt).FirstOrDefault(halt => halt is not null);

            // The source records the Raft cluster ID under which the offsets were stored. Zero means that another journal has used the
            // projection's name, and any other mismatch means a restore.
            if (!HasOrder && _reading?.Folder is { Source: { } source } folder && source.RaftId != folder.RaftId)
                text = source.RaftId == 0 ? plan.Remedies.SharedName : plan.Remedies.Restored;
            return Combine(text is null ? null : new(text) { NeedsDecision = true }, QueryMismatchProblem);
        }
    }

    /// <summary>A replica that a higher version has replaced only has to end, so it needs no decision.</summary>
    private ProjectionProblem? QueryMismatchProblem =>
        Registrations.FirstOrDefault(stored => stored.HasOtherQueryThan(plan.Tag)) is { } other
            ? new(plan.Remedies.DescribeOtherQuery(plan.Tag, other)) { NeedsDecision = plan.Version >= other.Version }
            : null;

    /// <summary>Reports that the name is registered for another offset store. The projection keeps running.</summary>
    private ProjectionProblem? OtherStoreProblem =>
        _reading?.Folder is { } folder && !Registrations.All(folder.Owns) ? new(plan.Remedies.OtherStore) : null;

    /// <summary>Why the read model may be wrong although the projection keeps running, or null.</summary>
    private ProjectionProblem? Defect =>
        plan.Remedies.FindDefects([.. Registrations.Select(plan.DropAcceptedDefects)]) is { } text
            ? new(text) { NeedsDecision = true }
            : null;

    private ProjectionProblem? PendingOrderProblem => HasOrder
        ? new("It gets a new position once all its workers have stopped. If that command was interrupted, run it again.")
        : null;

    private ProjectionProblem? Failure =>
        _failure ?? Registrars.Select(registrar => registrar.Problem).FirstOrDefault(problem => problem is not null);

    /// <summary>Reports that this process's information is outdated, or else that some slices have no worker.</summary>
    /// <remarks>
    /// The information is outdated before the first read (a null reading), until every other process has renewed its claim since this one
    /// joined, when a known change of the claims could not be read, and whenever a registrar's last poll is too old. A registrar polls only
    /// after the coordination keys were read, so its age also covers those keys.
    /// </remarks>
    private ProjectionProblem? StaleStateProblem =>
        _reading?.Folder.IsConfirmedFor(processId) != true || HasUnreadChange || Registrars.Any(registrar => registrar.Age > s_maxAge)
            ? new("Its state is not known, because a cluster or a replica has not responded.")
            : _reading.UnassignedSince is null ? null : new("Some slices are waiting for a worker.");

    private bool HasUnreadChange =>
        Volatile.Read(ref _changedAt) is not 0 and var since && Scheduler.Time.GetElapsedTime(since) > s_maxUnreadChangeAge;

    private ProjectionProblem? OtherProcessProblem =>
        _reading?.Folder.Claims.Find(claim => claim.Id != processId && claim.Problem.Length > 0) is { } other
            ? new($"In another process: {other.Problem}")
            : OlderProcessProblem;

    private ProjectionProblem? OlderProcessProblem => _reading?.Folder.AllProcessesHaveClaims == false
        ? new("Another process is starting, or is too old to register and so misses the events that actors delete.")
        : null;

    public void OnChangeSeen() => Interlocked.CompareExchange(ref _changedAt, Scheduler.Time.GetTimestamp(), 0);

    public void OnRead(ProjectionFolder folder, int clusters)
    {
        Volatile.Write(ref _changedAt, 0);
        while (Registrars.Count < clusters) Registrars = [.. Registrars, new(plan, Registrars.Count)];
        var claimed = folder.Claims.SelectMany(claim => claim.Slices).Sum(slices => slices.Last - slices.First + 1);
        var hasUnassignedSlices = claimed < SliceRange.Count && folder.AllProcessesHaveClaims;
        _reading = new(folder, hasUnassignedSlices ? _reading?.UnassignedSince ?? Scheduler.Time.GetTimestamp() : null);
    }

    public void OnSucceeded()
    {
        _failure = null;
        LogChange();
    }

    public void OnFailed(Exception error)
    {
        _failure = ProjectionProblem.From("It cannot use its keys", error);
        LogChange();
    }

    /// <summary>
    /// Joins the texts of all problems. The operator must see them all, because one command such as <c>--continue</c> accepts them all.
    /// </summary>
    private static ProjectionProblem? Combine(params ProjectionProblem?[] problems) => problems.Aggregate((first, next) =>
        first is null || next is null ? first ?? next : first with { Text = $"{first.Text} {next.Text}" });

    /// <summary>Logs the process's problem when it changes. The workers log their own errors.</summary>
    private void LogChange()
    {
        var problem = Combine(Halt, OtherStoreProblem, Defect, Failure);
        if (problem is not null && problem.Text != _logged) plan.Failed?.Invoke(problem);
        _logged = problem?.Text;
        var isLate = IsLate && MayWork;
        if (isLate && !_wasLate) plan.FellBehind();
        _wasLate = isLate;
    }

    /// <summary>
    /// The last read of the keys in which the processes claim their slices, with the timestamp since which some slices have been unclaimed,
    /// or null if none are.
    /// </summary>
    private sealed record FolderReading(ProjectionFolder Folder, long? UnassignedSince);
}
