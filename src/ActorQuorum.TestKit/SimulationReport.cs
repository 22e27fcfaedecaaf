using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

internal sealed record SimulationReport(ulong Seed, ulong TraceHash, TimeSpan VirtualTime, long Steps, CoverageCounts Coverage);
