using ActorQuorum.Roles;

namespace ActorQuorum.Voting.Actors;

/// <summary>Translates role changes for the role scripts. The class is stateful and must receive every change in order.</summary>
internal sealed class VotingScripts
{
    private Fence _tenureStart;

    /// <summary>Returns the node's role after a change. A master that only raises its epoch is not reported as newly elected.</summary>
    public ScriptRole ToScriptRole(VotingRoleChange change)
    {
        var fence = Fence.FromEpoch(change.Formation, change.Epoch);
        if (change is not { Previous: VotingRole.Master, Role: VotingRole.Master }) _tenureStart = fence;
        return new(change.Role == VotingRole.Master, change.Master ?? "", fence) { InitialFence = _tenureStart };
    }
}
