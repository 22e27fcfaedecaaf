using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

/// <summary>The result of a <see cref="SimulationRun"/>.</summary>
public sealed partial record SimulationReport(ulong Seed, ulong TraceHash, TimeSpan VirtualTime, long Steps, CoverageCounts Coverage);
