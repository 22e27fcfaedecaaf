using System.Collections.Immutable;

namespace ActorQuorum.Core.Voting.Members;

/// <summary>
/// The version of a formation's roster. Only an epoch's master changes the roster in that epoch, so equal stamps mean equal rosters.
/// </summary>
/// <param name="Counter">The epoch counter.</param>
/// <param name="Version">Incremented for each change within the epoch.</param>
internal readonly record struct RosterStamp(long Counter, long Version) : IComparable<RosterStamp>
{
    public int CompareTo(RosterStamp other) => (Counter, Version).CompareTo((other.Counter, other.Version));
}

/// <summary>A member in the roster of its formation.</summary>
/// <param name="Member">The member.</param>
/// <param name="Since">The sequence number of the member's join request. A later join request invalidates this entry.</param>
internal sealed record RosterEntry(VotingMember Member, long Since)
{
    public MemberId Id => Member.Id;
}

/// <summary>
/// The member list in the broadcast election: the nodes of a formation (a group that elects one master) that count toward a majority,
/// whether live or lost. Only an acting master changes the roster. Changes use joint consensus (Raft §6): a decision needs a majority of
/// both the old and the new members.
/// </summary>
/// <param name="Stamp">The version of the roster.</param>
/// <param name="Members">The members, in ascending order of their ids.</param>
/// <param name="Before">The old members during a change, otherwise empty.</param>
internal sealed record Roster(RosterStamp Stamp, ImmutableArray<RosterEntry> Members, ImmutableArray<MemberId> Before)
{
    /// <summary>The roster of a node without a formation.</summary>
    public static Roster Empty { get; } = new(default, [], []);

    public bool IsChanging => !Before.IsEmpty;

    public RosterEntry? Find(MemberId id)
    {
        var (low, high) = (0, Members.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = Members[middle].Id.CompareTo(id);
            if (order == 0) return Members[middle];
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return null;
    }

    public bool Contains(MemberId id) => Find(id) is not null;

    /// <summary>
    /// Whether the members that match <paramref name="predicate"/> are a majority, ignoring those that match <paramref name="isExcluded"/>.
    /// </summary>
    public bool IsMajority(Func<MemberId, bool> predicate, Func<MemberId, bool> isExcluded)
    {
        var (newVotes, newTotal, oldVotes, oldTotal) = (0, 0, 0, 0);
        foreach (var member in Members) Count(member.Id, ref newVotes, ref newTotal);
        foreach (var id in Before) Count(id, ref oldVotes, ref oldTotal);
        return 2 * newVotes > newTotal && (Before.IsEmpty || 2 * oldVotes > oldTotal);

        void Count(MemberId id, ref int votes, ref int total)
        {
            if (isExcluded(id)) return;
            total++;
            if (predicate(id)) votes++;
        }
    }

    public bool Equals(Roster? other) =>
        other is not null && Stamp == other.Stamp && Members.AsSpan().SequenceEqual(other.Members.AsSpan())
        && Before.AsSpan().SequenceEqual(other.Before.AsSpan());

    public override int GetHashCode() => (int)(Stamp.Counter * 397) ^ (int)Stamp.Version;
}
