using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant (Raft §5.1): a node that receives a reply with a higher term adopts that term, so a leader steps down. Only replies
/// from removed members are ignored (dissertation §4.2.3).
/// </summary>
internal sealed class HigherTermIsAdopted : ClusterInvariant
{
    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not Received(AppendEntriesReply or HeartbeatReply or RequestVoteReply) received) return;
        var core = node.Core;
        var reply = received.Message;
        if (reply.Term <= core.Term || core.Membership.Find(reply.From) is null) return;
        Require(false, $"{node.Name} stays in term {core.Term} as {core.Role} after a reply of {reply.From} in term {reply.Term}");
    }
}
