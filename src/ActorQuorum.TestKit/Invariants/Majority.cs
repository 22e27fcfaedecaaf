using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.TestKit.Invariants;

/// <summary>Computes majorities independently of the core, so that a bug in the core cannot mask itself.</summary>
internal static class Majority
{
    /// <summary>Whether the members that match <paramref name="holds"/> are a majority of each configuration in effect.</summary>
    public static bool Of(Membership membership, Func<MemberId, bool> holds)
    {
        var incoming = membership.Members.Where(member => member.IsVoter).Select(member => member.Id).ToImmutableArray();
        var outgoing = membership.Members.Where(member => member.IsOutgoing).Select(member => member.Id).ToImmutableArray();
        return Of(incoming, holds) && (outgoing.IsEmpty || Of(outgoing, holds));
    }

    public static string Text(Membership membership) =>
        $"{Names(membership.Voters)}{(membership.IsJoint ? $" and of {Names(membership.Outgoing)}" : "")}";

    private static bool Of(ImmutableArray<MemberId> voters, Func<MemberId, bool> holds) => voters.Count(holds) * 2 > voters.Length;

    private static string Names(ImmutableArray<Voter> voters) => string.Join(' ', voters.Select(voter => voter.Id));
}
