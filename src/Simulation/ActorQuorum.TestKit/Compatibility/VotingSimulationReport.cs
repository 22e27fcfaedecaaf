namespace ActorQuorum.TestKit.Voting;

// Obsolete member names, kept so that existing tests still compile.
public sealed partial record VotingSimulationReport
{
    [Obsolete("Use VirtualTime.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan Virtual => VirtualTime;

    [Obsolete("Use SettleTime.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan Peace => SettleTime;

    [Obsolete("Use Coverage.", DiagnosticId = Obsoletion.Id)]
    public VotingReached Reached => new(Coverage);
}
