using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>
/// Turns a member into a single-node cluster by rewriting its durable state, without consulting other members, like etcd's
/// <c>--force-new-cluster</c>. <c>aq solo</c> and <c>aq recover</c> rely on it. This is safe only because members of the old cluster ignore
/// messages with the new cluster ID.
/// </summary>
internal static class ClusterOfOne
{
    /// <summary>
    /// Returns the new durable state. All entries are kept, because a single node cannot know which were committed. A configuration
    /// containing only this member is appended and supersedes all earlier ones (Raft §6). When the member starts, it wins an election and
    /// commits an entry in its own term, which also commits all earlier entries (§5.4.2).
    /// </summary>
    /// <param name="current">The current content of the disk.</param>
    /// <param name="self">
    /// The member, with a new incarnation (data directory ID), because the previous one belongs to the old cluster.
    /// </param>
    /// <param name="contact">The member's name and addresses.</param>
    /// <param name="minTerm">The lowest term to continue in. The old cluster may have used terms that this disk does not show.</param>
    /// <param name="lineage">The new cluster's lineage.</param>
    public static DurableState Create(
        DurableState current, Voter self, MemberContact contact, long minTerm = 0, ClusterLineage? lineage = null)
    {
        var snapshot = current.Snapshot;
        Invariant.Check(
            snapshot.Index >= current.Base.Index && snapshot.Index <= current.LastIndex,
            $"the snapshot ends at entry {snapshot.Index}, but the log covers entries {current.Base.Index + 1} to {current.LastIndex}");

        var term = Math.Max(Math.Max(current.State.Term, current.LastTerm) + 1, minTerm);
        var index = current.LastIndex + 1;
        var membership = new Membership(
        [
            new ClusterMember(self.Id, self.Incarnation)
            {
                IsVoter = true, Session = index, Contact = contact.IsWithinBounds ? contact : MemberContact.Unknown,
            },
        ]).WithLineage(lineage);
        return new(
            // The member may vote immediately (Proven), and is recorded as the new cluster's only initial member.
            new(term, MemberId.None, Proven: true, membership.Voters),
            [.. current.Entries, new Entry(index, term, EntryKind.Configuration, membership.Encode())])
        {
            Base = current.Base,
            Snapshot = snapshot.Index == 0 ? snapshot : snapshot with { Membership = membership, Founding = membership.Voters },
        };
    }
}
