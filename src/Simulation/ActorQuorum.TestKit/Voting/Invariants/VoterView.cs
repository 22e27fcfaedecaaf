using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// The state of a node in a simulated broadcast election that the invariants compare before and after each step. <c>Epoch</c> is the last
/// accepted epoch, and <c>Acting</c> is the epoch in which the node acts as master, if any. The member ID changes every time the node
/// starts.
/// </summary>
internal readonly record struct VoterView(
    MemberId Id, VotingRole Role, VotingEpoch Epoch, VotingEpoch Acting, Participation Participation)
{
    public static VoterView Of(SimulatedVoter voter)
    {
        var core = voter.Core;
        return new(voter.Self!.Id, core.Role, core.Epoch, core.ActingEpoch, core.Participation);
    }
}
