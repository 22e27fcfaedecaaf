using System.Collections.Immutable;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using CoreRole = ActorQuorum.Core.Voting.VotingRole;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// An immutable copy of this node's role, master, epoch and peers in the broadcast election. The election actor captures it from the state
/// machine, to publish it to other threads.
/// </summary>
internal readonly record struct ElectionSnapshot(CoreRole Role, VotingMember? Master, VotingEpoch Epoch, ImmutableArray<MemberView> Others)
{
    /// <summary>Reuses the previous <see cref="Others"/> array if it is unchanged, so that callers can compare by reference.</summary>
    public static ElectionSnapshot Capture(VotingCore core, in ElectionSnapshot previous)
    {
        var others = previous.Others.IsDefault ? [] : previous.Others;
        return new(core.Role, core.Master, core.Epoch, core.Others.SequenceEqual(others) ? others : [.. core.Others]);
    }
}
