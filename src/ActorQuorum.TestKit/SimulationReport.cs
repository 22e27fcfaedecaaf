using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit;

/// <summary>The result of a run.</summary>
/// <param name="Seed">Its seed.</param>
/// <param name="TraceHash">A hash of all events.</param>
/// <param name="Virtual">The duration in virtual time.</param>
/// <param name="Steps">The number of turns and events.</param>
/// <param name="Reached">Counts of what happened.</param>
internal sealed record SimulationReport(ulong Seed, ulong TraceHash, TimeSpan Virtual, long Steps, CoverageCounts Reached);
