using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// A message between nodes as it appears in a recording of a simulation, which a web page replays as an animation. Fields that do not apply
/// to the message type are null.
/// </summary>
internal sealed record RecordedMessage(string Kind, long? Term = null)
{
    public bool? IsPreVote { get; init; }

    /// <summary>Whether the vote was given, or the entries were accepted.</summary>
    public bool? IsGranted { get; init; }

    /// <summary>The candidate's last index (RequestVote), the previous index (AppendEntries) or the match index (its reply).</summary>
    public long? Index { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/>.</summary>
    public long? IndexTerm { get; init; }

    /// <summary>The number of entries or forwarded requests.</summary>
    public int? Count { get; init; }

    /// <summary>The leader's commit index.</summary>
    public long? Commit { get; init; }

    public static RecordedMessage Of(PeerMessage message) => message switch
    {
        Consensus(var raft) => Of(raft),
        RequestBatch batch => new(nameof(RequestBatch)) { Count = batch.Forwards.Length },
        _ => new(message.GetType().Name),
    };

    private static RecordedMessage Of(RaftMessage message)
    {
        var plain = new RecordedMessage(message.GetType().Name, message.Term);
        return message switch
        {
            // Show a pre-vote with the term that the candidate would campaign in.
            RequestVote request => plain with
            {
                Term = request.IsPreVote ? request.Term + 1 : request.Term,
                IsPreVote = request.IsPreVote,
                Index = request.LastLogIndex,
                IndexTerm = request.LastLogTerm,
            },
            RequestVoteReply reply => plain with
            {
                Term = reply.IsPreVote ? reply.RequestTerm + 1 : reply.RequestTerm,
                IsPreVote = reply.IsPreVote,
                IsGranted = reply.IsGranted,
            },
            AppendEntries append => plain with
            {
                Index = append.PreviousIndex, IndexTerm = append.PreviousTerm, Count = append.Entries.Length, Commit = append.CommitIndex,
            },
            AppendEntriesReply reply => plain with { IsGranted = reply.IsSuccess, Index = reply.MatchIndex },
            Heartbeat heartbeat => plain with { Commit = heartbeat.CommitIndex },
            _ => plain,
        };
    }
}
