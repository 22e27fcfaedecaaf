using ActorQuorum.Core.Raft;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Invariants.Elections;

/// <summary>
/// Raft §5.2: a leader has received the votes of a majority in its term. Its own vote counts only once it is durable. In a joint
/// configuration, it needs a majority of both the old and the new voters (§6).
/// </summary>
internal sealed class ElectedByMajority(CoverageCounts reached) : ClusterInvariant
{
    private readonly SortedDictionary<(long Term, MemberId Candidate), SortedSet<MemberId>> _granted = [];

    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        if (message is RequestVoteReply { IsGranted: true, IsPreVote: false } grant) VotersOf(grant.RequestTerm, grant.To).Add(grant.From);
    }

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var (role, term) = (node.Core.Role, node.Core.Term);
        if (role != Role.Leader || (before.Role == role && before.Term == term)) return;
        var voters = VotersOf(term, node.Id);
        var disk = node.RecordedLog!.State;
        if (disk.Term == term && disk.Vote == node.Id) voters.Add(node.Id);
        var membership = node.Core.MembershipAt(before == default ? node.Core.Log.LastIndex : before.LastIndex);
        if (membership.IsJoint) reached.JointElections++;
        Require(
            Majority.Of(membership, voters.Contains),
            $"{node.Name} leads term {term} with only {voters.Count} votes of {Majority.Text(membership)}");
    }

    private SortedSet<MemberId> VotersOf(long term, MemberId candidate)
    {
        if (!_granted.TryGetValue((term, candidate), out var voters)) _granted.Add((term, candidate), voters = []);
        return voters;
    }
}
