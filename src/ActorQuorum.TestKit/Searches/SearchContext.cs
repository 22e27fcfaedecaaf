using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Statics;

namespace ActorQuorum.TestKit.Searches;

/// <summary>The state that all runs of one search share. It refers to no cluster, so that each run can be collected.</summary>
internal sealed class SearchContext(Action<SimulatedCluster, SeededFaults> test, SearchOptions options)
{
    /// <summary>The same for every range of seeds, so that a seed gets the same faults when it is replayed alone.</summary>
    public const ulong SurveySeed = 1;

    public Action<SimulatedCluster, SeededFaults> Test => test;

    public SearchOptions Options => options;

    public CallSites Sites { get; } = new();

    public StaticStateMonitor Statics { get; } = new();

    /// <summary>Null until the run without faults has listed the call sites, and in a search without faults.</summary>
    public FaultPlanner? Planner { get; private set; }

    /// <summary>Runs the test without faults, and plans the faults of all seeds from the call sites of that run.</summary>
    public SeedOutcome Survey()
    {
        var outcome = SeedOutcome.Run(this, SurveySeed, only: []);
        Planner = new(options.Faults, options.Duration, outcome.Coverage.Sites);
        return outcome;
    }
}
