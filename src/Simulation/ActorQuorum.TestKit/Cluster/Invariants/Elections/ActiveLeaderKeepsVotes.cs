using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant for leader stickiness (Raft dissertation §9.6): a leader never grants a pre-vote, and neither does a node that has
/// heard from its leader within an election timeout. Otherwise a node with a bad connection could repeatedly depose a healthy leader.
/// </summary>
internal sealed class ActiveLeaderKeepsVotes : ClusterInvariant
{
    private (long Term, TimeSpan At)? _lastLeaderContact;

    /// <summary>The number of pre-votes that the node may grant in its current turn (batch of inputs).</summary>
    private int _grantable;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        var core = node.Core;
        switch (input)
        {
            case Received(AppendEntries or Heartbeat) received
                when received.Message.Term == core.Term && received.Message.From == core.Leader:
                _lastLeaderContact = (core.Term, now);
                break;

            // Decide for each request, because a message from the leader can arrive between two requests in the same turn.
            case Received(RequestVote { IsPreVote: true }) when !HasActiveLeader(node, now):
                _grantable++;
                break;
        }
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        var granted = effects.Messages.Count(IsGrant) + (effects.Persist?.OnceDurable.Count(IsGrant) ?? 0);
        Require(
            granted <= _grantable,
            $"{node.Name} grants a pre-vote in term {node.Core.Term} although it recently heard from its leader {node.Core.Leader}");
        _grantable = 0;
    }

    private bool HasActiveLeader(SimulatedNode node, TimeSpan now) =>
        node.Core.Role == Role.Leader
        || (_lastLeaderContact is { } last && last.Term == node.Core.Term && now - last.At < node.ElectionTimeout);

    private static bool IsGrant(RaftMessage message) => message is RequestVoteReply { IsPreVote: true, IsGranted: true };
}
