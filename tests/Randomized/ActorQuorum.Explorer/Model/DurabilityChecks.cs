using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.Model;

/// <summary>Checks that a node states nothing in a message that a crash could make it forget (Raft figure 2, "persistent state").</summary>
internal static class DurabilityChecks
{
    public static void OnWritten(Node node, PersistRequest request)
    {
        var disk = node.Disk;
        if (disk.LastIndex != request.LastIndex || (disk.Entries is [.., var last] && last.Index != disk.LastIndex))
            throw new ViolationException("ContiguousLog", $"a write leaves a gap or an overlap in the log of {node.Number}");
        if (disk.Base.Index > disk.Snapshot.Index)
            throw new ViolationException("ContiguousLog", $"{node.Number} has compacted entries that no snapshot contains");
    }

    /// <summary>Checks the two indexes on which a follower's next acknowledgement will rely.</summary>
    public static void OnTurnEnded(World world, Node node)
    {
        var core = node.Core;
        var log = core.Log;
        if (log.DurableIndex > log.BaseIndex && !node.Disk.Contains(log.DurableIndex, log.TermAt(log.DurableIndex)))
            throw new ViolationException("DurableIndexIsOnDisk", $"the disk of {node.Number} lacks entry {log.DurableIndex}");
        if (core.Role != Role.Follower || core.Leader.IsNone || core.VerifiedIndex <= log.BaseIndex || world.History.IsRolledBack) return;
        var leader = world[(int)core.Leader.Value].Core;
        if (leader.Role == Role.Leader && leader.Term == core.Term
            && !leader.Log.Matches(core.VerifiedIndex, log.TermAt(core.VerifiedIndex)))
            throw new ViolationException("LogMatching", $"{node.Number} takes its entry {core.VerifiedIndex} for that of its leader");
    }

    public static void OnSent(World world, Node node, RaftMessage message)
    {
        var state = node.Disk.State;
        var isDurable = message.Term <= state.Term && message switch
        {
            RequestVote { IsPreVote: false } => state.Term > message.Term || state.Vote == message.From,
            RequestVoteReply { IsPreVote: false, IsGranted: true } =>
                state.Proven && (state.Term > message.Term || state.Vote == message.To),
            AppendEntriesReply reply => (state.Proven || !reply.CanVote) && (!reply.IsSuccess || HasStored(world, node, reply)),
            HeartbeatReply reply => state.Proven || !reply.CanVote,
            Introduction introduction => introduction.Phase != FoundingPhase.Proven || state.Proven,
            _ => true,
        };
        if (!isDurable) throw new ViolationException("DurableBeforeSent", $"the disk of {node.Number} does not support {message}");
        if (message.From == message.To) throw new ViolationException("NoMessageToSelf", $"{node.Number} sends {message}");
    }

    private static bool HasStored(World world, Node node, AppendEntriesReply reply)
    {
        if (reply.MatchIndex <= node.Disk.Snapshot.Index) return true;
        if (reply.MatchIndex > node.Disk.LastIndex) return false;

        // Only the leader of the reply's term knows which entry was meant.
        var leader = world[(int)reply.To.Value].Core;
        if (leader.Role != Role.Leader || leader.Term != reply.Term) return true;
        return leader.Log.Matches(reply.MatchIndex, node.Disk[reply.MatchIndex].Term);
    }
}
