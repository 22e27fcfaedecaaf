using System.Diagnostics;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Requests;

/// <summary>
/// The leader's reply target for a request that a follower forwarded: sends the result, the read index or the error back to that follower.
/// If a reply cannot be sent, the connection is closed, which the follower notices.
/// </summary>
internal sealed class ReplyToPeer(RequestOutbox outbox, MemberId follower, Forward forward) : IReplyTo
{
    /// <summary>The follower's confirmation of this leader's term, which counts toward the ReadIndex quorum of its read, or null.</summary>
    public ReadWitness? Witness =>
        forward is { Kind: RequestKind.Query or RequestKind.Lease, Term: > 0 } ? new(follower, forward.Incarnation, forward.Term) : null;

    public void Respond(CommandResult result) => Respond(result, index: 0, isFromEntry: false);

    /// <summary>
    /// Sends a command's result. The follower passes it to its client once it has applied <paramref name="index"/> too.
    /// <paramref name="isFromEntry"/> says whether the result comes from applying the command's own log entry.
    /// </summary>
    public void Respond(CommandResult result, long index, bool isFromEntry)
    {
        // Omit the reply if the follower computes the result itself when it applies the entry. That is safe only for an empty, successful
        // result, because the follower may lack the memory or an intact value to build any other.
        if (isFromEntry && forward.CompletesLocally && result is { IsSuccess: true, Payload.IsEmpty: true }) return;
        outbox.Send(follower, new ForwardReply(forward.RequestId, result, null, null) { AppliedIndex = index });
    }

    public void RespondFrom(KeyValueView view) => throw new UnreachableException("a follower answers its queries from its own state");

    public void Fail(QuorumError error, string message) => outbox.Send(follower, new ForwardReply(forward.RequestId, null, error, message));

    /// <summary>Sends the read index. The follower serves the query itself once it has applied that index.</summary>
    public void SendReadIndex(long index, long revision) =>
        outbox.Send(follower, new ForwardReply(forward.RequestId, null, null, null, index) { ReadRevision = revision });
}
