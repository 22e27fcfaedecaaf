namespace ActorQuorum.Voting;

// An obsolete member name, kept so that existing applications still compile.
public sealed partial class VotingNode
{
    [Obsolete("Use LeaveAsync.", DiagnosticId = Obsoletion.Id)]
    public Task DispatchAsync() => LeaveAsync();
}
