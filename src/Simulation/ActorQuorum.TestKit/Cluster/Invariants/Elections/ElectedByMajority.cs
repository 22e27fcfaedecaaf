using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant (Raft §5.2): a leader has received the votes of a majority in its term. Its own vote counts only after it is
/// durable. In a joint configuration, it needs a majority of both the old and the new voters (§6). A vote counts only if the voter's
/// incarnation (data directory ID) is the one in the leader's configuration.
/// </summary>
internal sealed class ElectedByMajority(CoverageCounts coverage) : ClusterInvariant
{
    private readonly SortedDictionary<(long Term, MemberId Candidate), SortedSet<(MemberId, ulong)>> _granted = [];

    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        if (message is RequestVoteReply { IsGranted: true, IsPreVote: false } grant)
            GetVoters(grant.RequestTerm, grant.To).Add((grant.From, node.Incarnation));
    }

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var term = node.Core.Term;
        if (node.Core.Role != Role.Leader || before.IsLeaderIn(term)) return;
        var voters = GetVoters(term, node.Id);
        var disk = node.RecordedLog!.State;
        if (disk.Term == term && disk.Vote == node.Id) voters.Add((node.Id, node.Incarnation));

        // Use the configuration from before this step, because the new leader may already have appended another. There is no previous state
        // right after a start.
        var membership = node.Core.MembershipAt(before == default ? node.Core.Log.LastIndex : before.LastIndex);
        if (membership.IsJoint) coverage.JointElections++;
        Require(
            Majority.IsReached(membership, id => voters.Contains((id, membership.GetIncarnation(id)))),
            $"{node.Name} leads term {term} with only {voters.Count} votes of {Majority.Describe(membership)}");
    }

    private SortedSet<(MemberId, ulong)> GetVoters(long term, MemberId candidate)
    {
        if (!_granted.TryGetValue((term, candidate), out var voters)) _granted.Add((term, candidate), voters = []);
        return voters;
    }
}
