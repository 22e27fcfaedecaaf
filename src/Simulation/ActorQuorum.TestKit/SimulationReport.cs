using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

/// <summary>
/// The result of a successful <see cref="SimulationRun"/>: its seed, a hash of all events (equal for identical runs), its length in virtual
/// time and in steps, and counters of the situations that it covered.
/// </summary>
public sealed record SimulationReport(ulong Seed, ulong TraceHash, TimeSpan VirtualTime, long Steps, CoverageCounts Coverage);
