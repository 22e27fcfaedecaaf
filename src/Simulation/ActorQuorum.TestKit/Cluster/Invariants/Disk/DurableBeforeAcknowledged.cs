using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node sends a Raft message only after the term, vote or entries that the message depends on are durable. The check
/// uses the simulator's own record of the disk.
/// </summary>
internal sealed class DurableBeforeAcknowledged : ClusterInvariant
{
    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        var disk = node.RecordedLog!;
        Require(
            message.Term <= disk.State.Term,
            $"{node.Name} sends {message.GetType().Name} of term {message.Term}, but term {disk.State.Term} is on its disk");
        switch (message)
        {
            // Check an acknowledgement only if its term is still the term on disk. For example, a node may accept entries in term 4, and
            // before they are flushed move to term 5, whose leader truncates them. The late acknowledgement for term 4 is safe, because the
            // node still had those entries when it decided whom to vote for in term 5.
            case AppendEntriesReply { IsSuccess: true } reply when reply.Term == disk.State.Term:
                Require(
                    reply.MatchIndex <= node.DurableIndex,
                    $"{node.Name} acknowledges {reply.MatchIndex}, but its disk ends at entry {node.DurableIndex}");
                break;
            case RequestVoteReply { IsGranted: true, IsPreVote: false } reply when reply.Term == disk.State.Term:
                Require(
                    disk.State.Vote == reply.To,
                    $"{node.Name} votes for {reply.To} in term {reply.Term}, but the vote on its disk is for {disk.State.Vote}");
                break;
            case RequestVote { IsPreVote: false } request when request.Term == disk.State.Term:
                Require(
                    disk.State.Vote == node.Id,
                    $"{node.Name} asks for votes in term {request.Term}, but the vote on its disk is for {disk.State.Vote}");
                break;
        }
    }
}
