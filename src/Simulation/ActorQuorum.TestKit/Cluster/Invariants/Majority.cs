using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// Computes majorities for the simulator's invariants. It deliberately duplicates the quorum logic of the Raft core, so that a bug in the
/// core cannot mask itself.
/// </summary>
internal static class Majority
{
    /// <summary>
    /// Whether the members that match <paramref name="predicate"/> are a majority of the voters. Joint consensus requires a
    /// majority of both the old and the new voters.
    /// </summary>
    public static bool IsReached(Membership membership, Func<MemberId, bool> predicate)
    {
        var incoming = membership.Members.Where(member => member.IsVoter).Select(member => member.Id).ToImmutableArray();
        var outgoing = membership.Members.Where(member => member.IsOutgoing).Select(member => member.Id).ToImmutableArray();
        return IsReached(incoming, predicate) && (outgoing.IsEmpty || IsReached(outgoing, predicate));
    }

    public static string Describe(Membership membership) =>
        $"{Names(membership.Voters)}{(membership.IsJoint ? $" and of {Names(membership.Outgoing)}" : "")}";

    private static bool IsReached(ImmutableArray<MemberId> voters, Func<MemberId, bool> predicate) =>
        voters.Count(predicate) * 2 > voters.Length;

    private static string Names(ImmutableArray<Voter> voters) => string.Join(' ', voters.Select(voter => voter.Id));
}
