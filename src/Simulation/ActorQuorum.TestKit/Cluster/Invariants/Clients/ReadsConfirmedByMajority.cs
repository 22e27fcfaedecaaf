using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant for ReadIndex (Raft §8): a leader serves a read only after a majority of the voters has acknowledged a heartbeat
/// that was sent after the read arrived. A follower that forwarded the read in the same term (the <i>witness</i>) counts as having
/// acknowledged. Joint consensus requires a majority of both the old and the new voters.
/// </summary>
internal sealed class ReadsConfirmedByMajority : ClusterInvariant
{
    private Leadership? _leadership;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (node.Core.Role != Role.Leader) return;
        switch (input)
        {
            case Read read:
                var leadership = GetLeadership(node);

                // Heartbeats are numbered in rounds. The current round was sent before this read arrived, so the read needs the next round.
                leadership.Reads[read.RequestId] = (leadership.Round + 1, read.Witness);
                break;
            case Received(HeartbeatReply reply) when reply.Term == node.Core.Term:
                GetLeadership(node).RecordReply(reply, reply.CanVote, reply.Round);
                break;
            case Received(AppendEntriesReply reply) when reply.Term == node.Core.Term:
                // This reply confirms no heartbeat round, but it can show that the follower may vote.
                GetLeadership(node).RecordReply(reply, reply.CanVote, round: 0);
                break;
        }
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        if (node.Core.Role != Role.Leader && effects.Reads.Count == 0) return;
        var leadership = GetLeadership(node, keepsTerm: effects.Reads.Count > 0);
        foreach (var message in effects.Messages)
            if (message is Heartbeat heartbeat)
                leadership.Round = Math.Max(leadership.Round, heartbeat.Round);
        foreach (var ready in effects.Reads)
            foreach (var request in ready.RequestIds)
                if (leadership.Reads.Remove(request, out var read))
                    Check(node, leadership, read.Round, read.Witness);
        leadership.LastIndex = node.Core.Log.LastIndex;
    }

    /// <summary>
    /// Checks that a majority has acknowledged the heartbeat round. If the configuration changed in this turn (batch of inputs), a majority
    /// of either configuration is enough, because the read may have been confirmed before or after the change.
    /// </summary>
    private void Check(SimulatedNode node, Leadership leadership, long round, ReadWitness? witness)
    {
        var before = node.Core.MembershipAt(leadership.LastIndex);
        var now = node.Core.Membership;
        Require(
            HasConfirmed(before) || HasConfirmed(now),
            $"{node.Name} confirms a read in term {leadership.Term}, but no majority of {Majority.Describe(now)} answered round {round}");

        bool HasConfirmed(Membership members) => Majority.IsReached(
            members,
            id => id == node.Id || witness == new ReadWitness(id, members.GetIncarnation(id), leadership.Term)
                || leadership.HasConfirmed(id, members.GetIncarnation(id), round));
    }

    /// <summary>
    /// Returns the tracked state of a node's leadership. A leader can confirm reads and step down in the same turn, and
    /// <paramref name="keepsTerm"/> attributes those reads to the old term.
    /// </summary>
    private Leadership GetLeadership(SimulatedNode node, bool keepsTerm = false)
    {
        if (_leadership is not null && (keepsTerm || _leadership.Term == node.Core.Term)) return _leadership;
        return _leadership = new(node.Core.Term);
    }

    private sealed class Leadership(long term)
    {
        private readonly Dictionary<(MemberId Member, ulong Incarnation), (bool CanVote, long Round)> _replies = [];

        public long Term => term;

        /// <summary>The number of the latest heartbeat round that the leader has sent.</summary>
        public long Round { get; set; }

        /// <summary>The last log index after the previous turn (batch of inputs).</summary>
        public long LastIndex { get; set; }

        public Dictionary<long, (long Round, ReadWitness? Witness)> Reads { get; } = [];

        /// <summary>
        /// Records a reply under the sender's incarnation (data directory ID). The heartbeat round and the right to vote are tracked
        /// separately, because a member with a new data directory can acknowledge a round before it learns that it can vote.
        /// </summary>
        public void RecordReply(RaftMessage reply, bool canVote, long round)
        {
            var last = _replies.GetValueOrDefault((reply.From, reply.Incarnation));
            _replies[(reply.From, reply.Incarnation)] = (last.CanVote || canVote, Math.Max(last.Round, round));
        }

        public bool HasConfirmed(MemberId member, ulong incarnation, long round) =>
            _replies.TryGetValue((member, incarnation), out var last) && last.CanVote && last.Round >= round;
    }
}
