using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Statics;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// The state that all runs of one <see cref="FaultSearch"/> share: the test, its options, the known call sites and the fault planner. It
/// references no cluster, so that each run can be garbage collected.
/// </summary>
internal sealed class SearchContext(Action<SimulatedCluster, SeededFaults> test, SearchOptions options)
{
    /// <summary>
    /// The seed of the baseline run. It is the same for every range of seeds, so that a seed gets the same faults when it is replayed
    /// alone.
    /// </summary>
    public const ulong BaselineSeed = 1;

    public Action<SimulatedCluster, SeededFaults> Test => test;

    public SearchOptions Options => options;

    public CallSiteRegistry Sites { get; } = new();

    public StaticStateMonitor Statics { get; } = new();

    /// <summary>The fault planner. Null until the baseline run has listed the call sites, and in a search without faults.</summary>
    public FaultPlanner? Planner { get; private set; }

    /// <summary>
    /// Makes the baseline run: runs the test without faults, and creates the <see cref="Planner"/> from the call sites that it reached.
    /// </summary>
    public SeedOutcome RunBaseline()
    {
        var outcome = SeedOutcome.Run(this, BaselineSeed, only: []);
        Planner = new(options.Faults, options.Duration, outcome.Coverage.Sites);
        return outcome;
    }
}
