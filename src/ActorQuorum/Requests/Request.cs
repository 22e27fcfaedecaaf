using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Requests;

/// <summary>The target of a request's response. The NodeActor makes exactly one call per request, and the call must not block.</summary>
internal interface IReplyTo
{
    void Respond(CommandResult result);

    /// <summary>Provides the state on which the caller runs its query.</summary>
    void RespondFrom(KeyValueView view);

    void Fail(QuorumError error, string message);
}

/// <summary>Where a pending request is on its way through the node.</summary>
internal enum RequestStage
{
    /// <summary>Waiting for a leader, or for information that the leader needs. No attempt is in progress.</summary>
    Waiting,

    /// <summary>Passed to this node's Raft core. A command keeps this stage until it is applied.</summary>
    InCore,

    /// <summary>A confirmed read, or a command that the leader has applied, waiting for this node's state machine.</summary>
    InStorage,

    /// <summary>Sent to the leader.</summary>
    Forwarded,
}

/// <summary>A decision of admission control to delay or reject a request.</summary>
/// <param name="Error">The error for the caller.</param>
/// <param name="Reason">The error's text. Null if the only reason is that no leader was ready.</param>
/// <param name="CanWait">Whether the request is retried until its deadline. If not, it fails immediately.</param>
internal sealed record Hold(QuorumError Error, string? Reason, bool CanWait);

/// <summary>
/// A request from a client of this node, or one that a follower forwarded, with the mutable state of its routing and retries. Once it is
/// submitted, the NodeActor owns it and tracks it in <see cref="PendingRequests"/>.
/// </summary>
internal sealed class Request(RequestKind kind, Consistency consistency, ReadOnlyMemory<byte> payload, TimeSpan timeout, IReplyTo replyTo)
{
    /// <summary>Takes a quarter of the space of a nullable <see cref="TimeSpan"/>, which every read would pay for.</summary>
    private readonly int _maxWaitMs = int.MaxValue;

    public long Id { get; set; }

    public RequestKind Kind { get; } = kind;

    /// <summary>Whether the request adds nothing to the log, which makes it safe to retry.</summary>
    public bool IsQuery => Kind is RequestKind.Query or RequestKind.Lease;

    public Consistency Consistency { get; } = consistency;

    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>
    /// Whether the sequence number may be written into the <see cref="Headroom"/> in front of the payload. An application's own array is
    /// never changed.
    /// </summary>
    public bool OwnsHeadroom { get; set; }

    /// <summary>The command with its sequence number in a write session, which makes it safe to retry. Empty if it has no number.</summary>
    public ReadOnlyMemory<byte> SequencedPayload { get; set; }

    public bool CanRetry => IsQuery || !SequencedPayload.IsEmpty;

    /// <summary>The bytes for the leader, or for the log.</summary>
    public ReadOnlyMemory<byte> Outgoing => SequencedPayload.IsEmpty ? Payload : SequencedPayload;

    /// <summary>Whether an attempt was abandoned without a response. If so, no later error proves that the command had no effect.</summary>
    public bool MayBeApplied { get; set; }

    /// <summary>
    /// Whether this is the first attempt at a put that this node has numbered. The follower then derives the result when it applies the
    /// entry (<see cref="OwnWrite"/>), and needs no reply from the leader. The payload's second byte is the command's kind.
    /// </summary>
    public bool CompletesLocally =>
        SequencedPayload.Length > Payload.Length && !MayBeApplied
            && (CommandKind)Payload.Span[1] is CommandKind.Put or CommandKind.PutBatch;

    /// <summary>The request that carries this put together with others, or null.</summary>
    public Request? Batch { get; set; }

    /// <summary>The number of this node's own callers that wait for the command.</summary>
    public int LocalCallerCount => IsQuery || IsForwarded ? 0 : (ReplyTo as BatchReply)?.Puts.Length ?? 1;

    public TimeSpan Timeout { get; } = timeout;

    /// <summary>
    /// How long the request may wait for a leader or for admission, if its caller gives up before <see cref="Timeout"/>. Failing it by then
    /// tells the caller that it had no effect, which the caller's own timeout would not.
    /// </summary>
    public TimeSpan? MaxWait
    {
        get => _maxWaitMs == int.MaxValue ? null : TimeSpan.FromMilliseconds(_maxWaitMs);
        init => _maxWaitMs = (int)Math.Min(value?.TotalMilliseconds ?? int.MaxValue, int.MaxValue);
    }

    public IReplyTo ReplyTo { get; } = replyTo;

    /// <summary>Whether a follower forwarded the request to this node. A request is never forwarded twice.</summary>
    public bool IsForwarded { get; init; }

    /// <summary>Whether the node itself has created the command, which may then be of a kind that applications cannot propose.</summary>
    public bool IsFromNode { get; init; }

    /// <summary>Whether the caller has cancelled. A cancellation can overtake a request that is still in the inbox.</summary>
    public bool IsCancelled { get; set; }

    /// <summary>Whether the request is a keep-alive whose leadership confirmation may wait for the next regular heartbeat.</summary>
    public bool IsRoutine { get; set; }

    /// <summary>The name of the processor (a user-defined command handler) that the command calls, or null.</summary>
    public string? Processor { get; set; }

    /// <summary>The most memory that the command can add to the store. Null until the leader has estimated it.</summary>
    public long? GrowthBytes { get; set; }

    /// <summary>Whether the request is large and counts toward the limit of <see cref="PendingRequests.Admit"/>.</summary>
    public bool IsCountedAsLarge { get; set; }

    public TimeSpan Deadline { get; set; }

    /// <summary>When the request fails if it stays in its stage. <see cref="MaxWait"/> applies only while it has had no effect.</summary>
    public TimeSpan OverdueAt =>
        MaxWait < Timeout && Stage == RequestStage.Waiting && !MayBeApplied ? Deadline - Timeout + MaxWait.Value : Deadline;

    public RequestStage Stage { get; set; }

    /// <summary>Why admission control is delaying the request, while <see cref="Stage"/> is <see cref="RequestStage.Waiting"/>.</summary>
    public Hold? Hold { get; set; }

    /// <summary>The leader's result of a forwarded command, while <see cref="Stage"/> is <see cref="RequestStage.InStorage"/>.</summary>
    public CommandResult? Result { get; set; }

    /// <summary>The leader to which the latest attempt was sent.</summary>
    public MemberId SentTo { get; set; }

    /// <summary>Creates the message that forwards this request to the leader.</summary>
    /// <remarks>
    /// A read also carries this follower's term, which confirms the leader and counts toward its ReadIndex quorum. The caller must
    /// therefore read <paramref name="core"/> after the request has arrived. The core publishes a new term before it votes in that term, so
    /// the old term then proves that this follower had not yet helped to elect another leader.
    /// </remarks>
    public Forward ToForward(TimeSpan now, CoreStatus core, ulong incarnation)
    {
        var payload = Kind == RequestKind.Query ? default : Outgoing;
        return IsQuery && core.CanWitness
            ? new(Id, Kind, payload, Deadline - now) { Term = core.Term, Incarnation = incarnation }
            : new(Id, Kind, payload, Deadline - now) { CompletesLocally = CompletesLocally };
    }
}
