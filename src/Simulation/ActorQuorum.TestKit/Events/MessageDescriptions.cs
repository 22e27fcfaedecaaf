using Raft = ActorQuorum.Core.Raft.Messages;
using Wire = ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Events;

/// <summary>Translates the nodes' messages into public types, so that the wire format can change without breaking users' tests.</summary>
internal static class MessageDescriptions
{
    public static string GetKind(Wire.PeerMessage message) => Unwrap(message).GetType().Name;

    public static MemberMessage Describe(string from, string to, Wire.PeerMessage message) =>
        DescribeContent(Unwrap(message)) with { From = from, To = to, Kind = GetKind(message) };

    private static object Unwrap(Wire.PeerMessage message) => message is Wire.Consensus(var raft) ? raft : message;

    /// <summary>
    /// Returns the public counterpart of a message. A <c>RequestBatch</c> can carry both forwarded requests and responses, and counts as a
    /// <c>Forward</c> if it has at least one request.
    /// </summary>
    private static MemberMessage DescribeContent(object message) => message switch
    {
        Raft.RequestVote vote => new RequestVote
        {
            Term = vote.Term, IsPreVote = vote.IsPreVote, LastLogIndex = vote.LastLogIndex, LastLogTerm = vote.LastLogTerm,
        },
        Raft.RequestVoteReply reply => new RequestVoteReply { Term = reply.Term, IsPreVote = reply.IsPreVote, IsGranted = reply.IsGranted },
        Raft.AppendEntries append => new AppendEntries
        {
            Term = append.Term, PreviousIndex = append.PreviousIndex, Count = append.Entries.Length, CommitIndex = append.CommitIndex,
        },
        Raft.AppendEntriesReply reply =>
            new AppendEntriesReply { Term = reply.Term, IsSuccess = reply.IsSuccess, MatchIndex = reply.MatchIndex },
        Raft.Heartbeat heartbeat => new Heartbeat { Term = heartbeat.Term, CommitIndex = heartbeat.CommitIndex },
        Raft.HeartbeatReply reply => new HeartbeatReply { Term = reply.Term },
        Raft.TimeoutNow timeout => new TimeoutNow { Term = timeout.Term },
        Wire.SnapshotOffer offer => new SnapshotOffer { Term = offer.Term, Index = offer.Index, SizeBytes = offer.SizeBytes },
        Wire.SnapshotChunk chunk => new SnapshotChunk { Offset = chunk.Offset, SizeBytes = chunk.Bytes.Length },
        Wire.SnapshotProgress progress => new SnapshotProgress { Offset = progress.Offset },
        Wire.Forward or Wire.RequestBatch { Forwards.IsEmpty: false } => new Forward(),
        Wire.ForwardReply or Wire.RequestBatch => new ForwardReply(),
        _ => new MemberMessage(),
    };
}
