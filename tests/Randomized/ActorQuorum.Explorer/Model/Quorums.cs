using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Explorer.Model;

/// <summary>Counts majorities for the checks, which must not trust the core's own counting.</summary>
internal static class Quorums
{
    public static bool IsQuorum(Membership membership, Func<Voter, bool> includes) =>
        IsMajority(membership.Voters, includes) && (membership.Outgoing.IsEmpty || IsMajority(membership.Outgoing, includes));

    public static bool IsMajority(ImmutableArray<Voter> voters, Func<Voter, bool> includes) => 2 * voters.Count(includes) > voters.Length;
}
