using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// The values of a node's core that invariants compare. <c>Epoch</c> is the last accepted epoch, and <c>Acting</c> is the epoch
/// in which the node acts as master, if any. The member id changes every time the node starts.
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
