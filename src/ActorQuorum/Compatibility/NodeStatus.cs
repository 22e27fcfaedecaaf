namespace ActorQuorum;

public sealed partial record NodeStatus
{
    [Obsolete("Use CanVote.", DiagnosticId = Obsoletion.Id)]
    public bool IsProven { get => CanVote; init => CanVote = value; }
}
