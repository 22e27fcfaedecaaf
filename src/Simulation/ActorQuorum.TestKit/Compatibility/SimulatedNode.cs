namespace ActorQuorum.TestKit.Cluster;

// Obsolete member names, kept so that existing tests still compile.
public sealed partial class SimulatedNode
{
    [Obsolete("Use CanVote.", DiagnosticId = Obsoletion.Id)]
    public bool IsProven => CanVote;

    [Obsolete("Use MaxTurnDelay.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan MostTurnDelay { get => MaxTurnDelay; set => MaxTurnDelay = value; }
}
