using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Statics;

namespace ActorQuorum.TestKit.Searches;

/// <summary>What all runs of one search share. It refers to no cluster, so that each run can be collected.</summary>
internal sealed class SearchContext(Action<SimulatedCluster, SeededFaults> test, SearchOptions options)
{
    public Action<SimulatedCluster, SeededFaults> Test => test;

    public SearchOptions Options => options;

    public CallSites Sites { get; } = new();

    public StaticStateMonitor Statics { get; } = new();

    /// <summary>Null until the run without faults has listed the call sites, and in a search without faults.</summary>
    public FaultPlanner? Planner { get; set; }
}
