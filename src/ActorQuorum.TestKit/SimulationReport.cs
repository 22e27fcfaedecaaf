using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

internal sealed record SimulationReport(ulong Seed, ulong TraceHash, TimeSpan Virtual, long Steps, CoverageCounts Reached);
