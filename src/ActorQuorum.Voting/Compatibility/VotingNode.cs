namespace ActorQuorum.Voting;

public sealed partial class VotingNode
{
    [Obsolete("Use LeaveAsync.", DiagnosticId = Obsoletion.Id)]
    public Task DispatchAsync() => LeaveAsync();
}
