namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// The result of a successful <see cref="VotingSimulationRun"/>. <c>SettleTime</c> is the time from the end of the faults until all nodes
/// agreed on a master.
/// </summary>
public sealed record VotingSimulationReport(
    ulong Seed, ulong TraceHash, TimeSpan VirtualTime, TimeSpan SettleTime, long Steps, VotingCoverage Coverage);
