using System.Collections.Immutable;
using ActorQuorum.Core.Clusters;

namespace ActorQuorum.Core.Raft.Members;

/// <summary>
/// A Raft cluster configuration: the members, with their roles and their incarnations (the IDs of their data directories). During joint
/// consensus (Raft §6), a quorum is a majority of both configurations. All quorum calculations are in this class.
/// </summary>
internal sealed class Membership
{
    /// <summary>The maximum number of voters and learners combined.</summary>
    public const int MaxMembers = 64;

    /// <summary>Creates a membership of <paramref name="voters"/>, which must be in ascending order of their ids.</summary>
    public Membership(ImmutableArray<Voter> voters)
        : this([.. voters.Select(voter => new ClusterMember(voter.Id, voter.Incarnation) { IsVoter = true })])
    {
    }

    /// <summary>Creates a membership of <paramref name="members"/>, which must be in ascending order of their ids.</summary>
    public Membership(ImmutableArray<ClusterMember> members)
    {
        Members = members;
        Voters = [.. members.Where(member => member.IsVoter).Select(member => new Voter(member.Id, member.Incarnation))];
        Outgoing = [.. members.Where(member => member.IsOutgoing).Select(member => new Voter(member.Id, member.Incarnation))];
    }

    /// <summary>An empty membership, for a node that does not know its cluster yet.</summary>
    public static Membership Empty { get; } = new(ImmutableArray<ClusterMember>.Empty);

    /// <summary>All members, in ascending order of their ids.</summary>
    public ImmutableArray<ClusterMember> Members { get; }

    /// <summary>The voters. During joint consensus, the voters of C_new.</summary>
    public ImmutableArray<Voter> Voters { get; }

    /// <summary>The voters of C_old during joint consensus, otherwise none.</summary>
    public ImmutableArray<Voter> Outgoing { get; }

    /// <summary>
    /// Recorded when a cluster is created from existing data, and kept by every later configuration. Null for any other cluster.
    /// </summary>
    public ClusterLineage? Lineage { get; init; }

    public IEnumerable<ClusterMember> Learners => Members.Where(member => member.IsLearner);

    /// <summary>Whether the cluster is in joint consensus (C_old,new).</summary>
    public bool IsJoint => !Outgoing.IsEmpty;

    /// <summary>Creates a membership of voters whose <see cref="Voter.Incarnation"/> is not known yet.</summary>
    public static Membership Unbound(ImmutableArray<MemberId> members) => new([.. members.Select(id => new Voter(id, 0))]);

    public ClusterMember? Find(MemberId id)
    {
        foreach (var member in Members)
            if (member.Id == id)
                return member;
        return null;
    }

    public bool IsVoter(MemberId id) => Find(id) is { IsLearner: false };

    /// <summary>Returns the <see cref="Voter.Incarnation"/> recorded for the member, or zero.</summary>
    public ulong GetIncarnation(MemberId id) => Find(id)?.Incarnation ?? 0;

    /// <summary>
    /// Whether this configuration, stored at <paramref name="index"/>, was written to force a new single-member cluster
    /// (<c>ClusterOfOne</c>). It is recognized by a voter that this same entry added (<c>Session</c> is the index of the entry that added a
    /// member), because normal changes add a member as a learner first.
    /// </summary>
    public bool IsFoundedAt(long index) => Members.Any(member => member.IsVoter && member.Session == index);

    /// <summary>Returns this membership with a new data directory recorded for one member.</summary>
    public Membership Bind(MemberId id, ulong incarnation) =>
        Select(member => member.Id == id ? member with { Incarnation = incarnation } : member);

    /// <summary>Maps each member through <paramref name="selector"/>, and drops the members that map to null.</summary>
    public Membership Select(Func<ClusterMember, ClusterMember?> selector) =>
        new([.. Members.Select(selector).OfType<ClusterMember>()]) { Lineage = Lineage };

    public Membership With(IEnumerable<ClusterMember> newcomers) =>
        new([.. Members.Concat(newcomers).OrderBy(member => member.Id)]) { Lineage = Lineage };

    public Membership WithLineage(ClusterLineage? lineage) => new(Members) { Lineage = lineage };

    /// <summary>
    /// Whether the members for which <paramref name="predicate"/> is true are a quorum. During joint consensus, they must be a
    /// majority in both configurations.
    /// </summary>
    public bool IsQuorum(Func<MemberId, bool> predicate) => IsMajority(Voters, predicate) && (!IsJoint || IsMajority(Outgoing, predicate));

    /// <summary>
    /// Whether the members for which <paramref name="denies"/> is true make a quorum impossible. During joint consensus, a majority of one
    /// configuration is enough.
    /// </summary>
    public bool IsDenied(Func<MemberId, bool> denies) => IsMajority(Voters, denies) || (IsJoint && IsMajority(Outgoing, denies));

    /// <summary>Returns the highest index that a quorum has reached, given each member's index.</summary>
    public long GetQuorumIndex(Func<MemberId, long> getIndex)
    {
        var index = GetMajorityIndex(Voters, getIndex);
        return IsJoint ? Math.Min(index, GetMajorityIndex(Outgoing, getIndex)) : index;
    }

    public byte[] Encode() => MembershipEncoding.Encode(this);

    public static Membership Decode(ReadOnlySpan<byte> bytes)
    {
        var isValid = MembershipEncoding.TryDecode(bytes, out var membership);
        Invariant.Check(isValid, $"a configuration entry of {bytes.Length} bytes cannot be decoded");
        return membership;
    }

    /// <summary>
    /// Whether <paramref name="predicate"/> is true for a majority of the voters. The total includes voters whose data directory the
    /// cluster has not recorded yet, although they cannot vote.
    /// </summary>
    private static bool IsMajority(ImmutableArray<Voter> voters, Func<MemberId, bool> predicate)
    {
        var count = 0;
        foreach (var voter in voters)
            if (predicate(voter.Id))
                count++;
        return count * 2 > voters.Length;
    }

    private static long GetMajorityIndex(ImmutableArray<Voter> voters, Func<MemberId, long> getIndex)
    {
        if (voters.IsEmpty) return 0;
        Span<long> values = stackalloc long[voters.Length];
        for (var i = 0; i < values.Length; i++) values[i] = getIndex(voters[i].Id);
        values.Sort();
        return values[(values.Length - 1) / 2];
    }
}
