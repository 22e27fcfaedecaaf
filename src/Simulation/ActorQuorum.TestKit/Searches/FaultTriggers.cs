using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Observes the application's cluster calls during one run of a <see cref="FaultSearch"/>. It starts each planned fault when its triggering
/// call or time is reached, and records which call sites and errors the run has covered.
/// </summary>
internal sealed class FaultTriggers(SimulatedCluster cluster, SearchContext search, FaultInjector injector) : IProgramObserver
{
    private const int MaxDelayDoublings = 13;

    private readonly List<PlannedFault> _pending = [];

    /// <summary>
    /// The number of calls per site in the current fault period. A test can have several periods, and each restarts the plan.
    /// </summary>
    private readonly Dictionary<(CallSite Site, bool HasSucceeded), int> _counts = [];
    private TimeSpan _faultsEnd;

    public CallSiteRegistry Sites => search.Sites;

    public RunCoverage Coverage { get; } = new();

    /// <summary>Whether <see cref="SeededFaults.Run"/> is running. Other calls belong to the test's setup or to its check.</summary>
    public bool IsRecording { get; set; }

    public bool HasStarted { get; private set; }

    public bool HasSeenCalls { get; private set; }

    public bool IsAfterFaults => HasStarted && HasSeenCalls && !IsRecording;

    private bool CanBegin => cluster.Now < _faultsEnd;

    public void Start(IEnumerable<PlannedFault> plan)
    {
        HasStarted = true;
        IsRecording = true;
        _faultsEnd = cluster.Now + search.Options.Duration;
        _counts.Clear();
        _pending.Clear();
        foreach (var fault in plan)
        {
            if (fault.Time is { } time) cluster.Simulation.After(time, () => TryBeginAnywhere(fault));
            else _pending.Add(fault);
        }
    }

    /// <summary>
    /// Starts a fault on the first program (simulated application process) that can have it, beginning the search at a random program.
    /// </summary>
    public bool TryBeginAnywhere(PlannedFault fault)
    {
        var first = (int)(fault.Seed % (ulong)cluster.Programs.Count);
        return cluster.Programs.Skip(first).Concat(cluster.Programs.Take(first)).Any(program => TryBegin(fault, program, site: null));
    }

    public void OnFailed(QuorumError error)
    {
        if (!IsRecording) return;
        if (error == QuorumError.OutcomeUnknown) Coverage.UnknownOutcomes++;
        if (error is QuorumError.TimedOut or QuorumError.NoLeader or QuorumError.LeaderUnreachable) Coverage.Timeouts++;
    }

    public void OnLockLost()
    {
        if (IsRecording) Coverage.LostLocks++;
    }

    public void OnLoggedError(string description) => Coverage.LoggedErrors.Add(description);

    public bool TryRestart(string program)
    {
        if (!HasStarted || Find(program) is not { } ended) return false;

        // A host that fails to start because the cluster is unavailable is restarted even if crashes are disabled, because it has done no
        // work yet and relies on its process supervisor.
        if (!search.Options.Faults.HasFlag(SearchFaults.ProgramCrashes) && !ended.Current.IsStartingHost) return false;
        injector.Restart(ended);
        return true;
    }

    private SimulatedProgram? Find(string name) => cluster.Programs.FirstOrDefault(program => program.Name == name);

    public void OnCall(string name, CallSite site, bool hasSucceeded)
    {
        if (Find(name) is not { } program) return;
        HasSeenCalls = true;
        if (!IsRecording) return;
        var calls = Coverage.GetOrAdd(site);
        if (!CanBegin) return;

        var earlierCalls = _counts.GetValueOrDefault((site, hasSucceeded));
        _counts[(site, hasSucceeded)] = earlierCalls + 1;
        if (hasSucceeded) calls.Succeeded = Math.Max(calls.Succeeded, earlierCalls + 1);
        else calls.Started = Math.Max(calls.Started, earlierCalls + 1);
        var isHolder = !hasSucceeded && program.Current.Calls.Leases.TakeoverTime is not null;
        var earlierCallsOfHolders = isHolder ? calls.StartedByHolder++ : -1;

        // Earlier faults delay the application, so a site may never reach the planned call number. Once a fault has occurred and half of
        // the period has passed, any call at the site therefore triggers its pending fault.
        var isOverdue = Coverage.Faults.Count > 0 && _faultsEnd - cluster.Now < search.Options.Duration / 2;

        // A fault is due if the moment matches (before the call, or after its success), enough calls have been skipped, and the site
        // matches. A fault without a site matches any site that the baseline run (the run without faults) did not reach.
        var due = _pending.Find(fault => (fault.Moment != CallMoment.Before) == hasSucceeded
            && (isHolder || !fault.Effect.NeedsHolder())
            && ((fault.Effect.NeedsHolder() ? earlierCallsOfHolders : earlierCalls) >= fault.SkippedCalls || isOverdue)
            && (fault.Site is null ? site.Kind != CallKind.Wait && search.Planner?.IsInBaseline(site) == false : fault.Site == site));
        if (due is not null) Trigger(due, program, site);
    }

    private void Trigger(PlannedFault fault, SimulatedProgram program, CallSite site)
    {
        _pending.Remove(fault);

        // Each order of magnitude of the delay is equally likely, because nothing says how long the program's other work takes.
        if (fault.Moment == CallMoment.Later) cluster.Simulation.After(new SplitMix64(~fault.Seed).PickDelay(MaxDelayDoublings), Begin);
        else if (fault.Effect.AffectsNodes()) cluster.Simulation.After(TimeSpan.Zero, Begin); // A node cannot stop in a program's step.
        else Begin();

        void Begin()
        {
            if (!TryBegin(fault, program, site)) _pending.Add(fault);
        }
    }

    private bool TryBegin(PlannedFault fault, SimulatedProgram program, CallSite? site)
    {
        if (!CanBegin || !injector.TryBegin(fault, program)) return false;
        if (!Coverage.Faults.Contains(fault)) Coverage.Faults.Add(fault);
        if (site is not null) Coverage.GetOrAdd(site).IsHit = true;
        return true;
    }
}
