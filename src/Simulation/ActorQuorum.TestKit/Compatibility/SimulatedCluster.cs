using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster;

// Obsolete member names, kept so that existing tests still compile.
public sealed partial class SimulatedCluster
{
    [Obsolete("Use SimulationReport.Coverage.", DiagnosticId = Obsoletion.Id)]
    public ReachedCounts Reached => new(Coverage);

    [Obsolete("Use MakeSolo.", DiagnosticId = Obsoletion.Id)]
    public SimulatedNode GoAlone(SimulatedNode node) => MakeSolo(node);
}
