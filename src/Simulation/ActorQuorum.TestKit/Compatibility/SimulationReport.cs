using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

// Obsolete member names, kept so that existing tests still compile.
public sealed partial record SimulationReport
{
    [Obsolete("Use VirtualTime.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan Virtual => VirtualTime;

    [Obsolete("Use Coverage.", DiagnosticId = Obsoletion.Id)]
    public ReachedCounts Reached => new(Coverage);
}
