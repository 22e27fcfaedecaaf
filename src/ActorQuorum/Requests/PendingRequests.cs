using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Requests;

/// <summary>
/// The NodeActor's table of requests in progress, both local and forwarded. It enforces their limits and deadlines, holds those that wait
/// for a leader, and decides whether a failed attempt can be retried. Each request completes exactly once: with a result, with an error or
/// by cancellation.
/// </summary>
internal sealed class PendingRequests(
    ReplicaView replica, LimitOptions limits, MemberHealthView health, MemoryBudget memory, NodeMetrics metrics)
{
    private static readonly Hold s_tooManyLargeRequests = new(
        QuorumError.Overloaded,
        "overloaded: earlier large requests are using the available memory; retry, or send fewer at a time", CanWait: true);

    private readonly Dictionary<long, Request> _byId = [];
    private readonly SortedDictionary<long, Request> _waiting = [];

    /// <summary>
    /// For each pending call of a processor (a user-defined command handler), the first leader that failed while handling the call.
    /// </summary>
    private readonly Dictionary<long, MemberId> _lostLeaders = [];

    private long _lastId = replica.FirstRequestId;
    private long _sizeBytes;
    private long _largeRequestBytes;

    /// <summary>No request is overdue before this time, so most ticks need not scan the requests.</summary>
    private TimeSpan _firstDeadline = TimeSpan.MaxValue;

    /// <summary>The cluster size. The limits scale with it, because every member can forward its requests to this node.</summary>
    public int MemberCount { get; set; } = replica.Members.Count;

    public long MaxRequests => (long)limits.PendingRequests * MemberCount;

    public int Count => _byId.Count;

    /// <summary>
    /// Whether the limit is reached. This can happen even though each member limits its own requests: when clients cancel, their
    /// member admits new requests while the old ones are still pending on the leader.
    /// </summary>
    public bool IsFull => _byId.Count >= MaxRequests || _sizeBytes >= limits.PendingSizeBytes * MemberCount;

    /// <summary>Keep-alives have a higher limit, so that an overload by other requests ends no lease.</summary>
    public bool IsFullForRenewals => _byId.Count >= 2 * MaxRequests;

    public int WaitingCount => _waiting.Count;

    /// <summary>The number of pending commands from this node's own clients.</summary>
    public int CommandCount { get; private set; }

    /// <summary>The number of commands from this node's own clients that failed without a result.</summary>
    public long FailedCommandCount { get; private set; }

    /// <summary>
    /// The budget for large results. It is part of a budget that survives an in-process restart, so release all of it when the actors stop.
    /// </summary>
    public MemoryBudget Memory { get; } = memory.CreateShare(divisor: 1);

    /// <summary>
    /// Limits the total size of the large requests in progress, because each is copied several times. Returns null to admit the request, or
    /// a <see cref="Hold"/> that makes it wait. A large request is always admitted if it is the only one.
    /// </summary>
    public Hold? Admit(Request request)
    {
        var sizeBytes = request.Payload.Length;
        if (sizeBytes <= MemoryBudget.SmallBytes || request.IsCountedAsLarge) return null;
        if (_largeRequestBytes > 0 && _largeRequestBytes + sizeBytes > memory.Heap?.RequestWindowBytes)
            return s_tooManyLargeRequests;
        (request.IsCountedAsLarge, _largeRequestBytes) = (true, _largeRequestBytes + sizeBytes);
        return null;
    }

    public void Add(Request request, TimeSpan now)
    {
        request.Id = ++_lastId;
        request.Deadline = now + request.Timeout;
        Track(request);

        // Reserve IDs for the puts of a batch, so that they keep their order before later commands if the batch is split.
        if (request.ReplyTo is BatchReply batch) _lastId += batch.Puts.Length;
    }

    public Request? Find(long id) => _byId.GetValueOrDefault(id);

    /// <summary>Defers a request until it can be routed again, typically when a leader is known.</summary>
    public void Defer(Request request, Hold? hold = null)
    {
        (request.Stage, request.Hold) = (RequestStage.Waiting, hold);
        _waiting[request.Id] = request;
        if (request.OverdueAt < _firstDeadline) _firstDeadline = request.OverdueAt;
    }

    /// <summary>
    /// Abandons an attempt that may never get a response. A query, or a command with a sequence number, is retried. Any other request fails
    /// with an unknown outcome.
    /// </summary>
    public void Abandon(Request request, string reason)
    {
        request.MayBeApplied = !request.IsQuery;
        if (request.CanRetry) Defer(request);
        else Fail(request, QuorumError.OutcomeUnknown, reason);
    }

    /// <summary>
    /// Like <see cref="Abandon"/>, but a processor command is tried on at most two leaders, because its handler may be what crashes them.
    /// </summary>
    public void OnLeaderLost(Request request, string reason)
    {
        var mayHaveCrashedLeader = request.Processor is not null && request.SentTo != replica.Self;

        // Retry unless this is the second leader that has failed with the command. The first may be reported more than once.
        if (!mayHaveCrashedLeader || _lostLeaders.TryAdd(request.Id, request.SentTo) || _lostLeaders[request.Id] == request.SentTo)
        {
            Abandon(request, reason);
            return;
        }

        Fail(request, QuorumError.OutcomeUnknown,
            $"the leader failed twice during this call of the processor '{request.Processor}'; "
            + "check the logs of both former leaders before you retry");
    }

    /// <summary>
    /// Handles an attempt that was rejected without effect. The request fails, unless an earlier attempt may have been applied. Then the
    /// rejection does not prove that the command had no effect, so the request is retried to learn its outcome.
    /// </summary>
    public void Reject(Request request, QuorumError error, string reason)
    {
        if (request.MayBeApplied) Defer(request, new(error, reason, CanWait: true));
        else Fail(request, error, reason);
    }

    /// <summary>
    /// Retries a request that had no effect. A local request waits for the next leader, and a forwarded one is returned to its follower.
    /// </summary>
    public void Requeue(Request request)
    {
        if (request.IsForwarded) Fail(request, QuorumError.NoLeader, "this member is no longer the leader");
        else Defer(request);
    }

    /// <summary>
    /// Handles a result that says that the command's write session (which deduplicates retries) has expired, and returns true if the result
    /// must not reach the caller. This happens when the node numbered the command while it was far behind the log. The node has caught up
    /// since, so it retries with a new number, unless an earlier attempt may have been applied.
    /// </summary>
    public bool HandleSessionExpiry(Request request, CommandResult result)
    {
        if (result.ErrorCode != ErrorCode.SessionExpired) return false;
        if (request.MayBeApplied)
        {
            Fail(request, QuorumError.OutcomeUnknown, "the write session expired before the retry; read the data before you retry again");
            return true;
        }

        // This node can renumber only a command whose sequence number it has assigned itself.
        if (request.IsForwarded || request.Outgoing.Equals(request.Payload)) return false;
        (request.SequencedPayload, request.Result) = (default, null);
        Defer(request);
        return true;
    }

    /// <summary>Removes a request whose caller has cancelled it. A batch stays until all of its puts are cancelled.</summary>
    public void Cancel(Request request)
    {
        request.IsCancelled = true;
        if (request.Batch is not { } batch) Remove(request);
        else if (((BatchReply)batch.ReplyTo).Cancel()) Remove(batch);
    }

    /// <summary>
    /// Replaces a batch of puts that has had no effect with the individual puts, and returns them. Returns null for any other request.
    /// </summary>
    public List<Request>? Split(Request request)
    {
        if (request is not { ReplyTo: BatchReply batch, MayBeApplied: false } || !Remove(request)) return null;
        List<Request> puts = [];
        foreach (var put in batch.Puts)
        {
            if (put.IsCancelled) continue;
            put.Batch = null;
            put.Id = request.Id + 1 + puts.Count;
            Track(put);
            puts.Add(put);
        }

        return puts;
    }

    /// <summary>Removes and returns the deferred requests one at a time, oldest first, except those that must keep waiting.</summary>
    public IEnumerable<Request> TakeWaiting(Predicate<Request> keepsWaiting) =>
        _waiting.Values.ToArray().Where(request => !keepsWaiting(request) && _waiting.Remove(request.Id));

    /// <summary>Keeps the leader's result until this node has applied the command. A large one is charged to the memory budget.</summary>
    public void KeepResult(Request request, CommandResult result)
    {
        if (request.Stage == RequestStage.Waiting) _waiting.Remove(request.Id);
        request.Result = result.Payload.Length <= MemoryBudget.SmallBytes || Memory.TryReserve(result.Payload.Length)
            ? result
            : Rejection.ResponseLost.At(result.Revision);
    }

    /// <summary>Returns false if the request has already completed.</summary>
    public bool Remove(Request request)
    {
        if (!_byId.Remove(request.Id)) return false;
        _lostLeaders.Remove(request.Id);

        // Remove a deferred request right away. Otherwise, abandoned requests would pile up for as long as there is no leader.
        if (request.Stage == RequestStage.Waiting) _waiting.Remove(request.Id);
        if (request.Result?.Payload.Length is > MemoryBudget.SmallBytes and var sizeBytes) Memory.Return(sizeBytes);
        if (request.IsCountedAsLarge) _largeRequestBytes -= request.Payload.Length;
        _sizeBytes -= request.Payload.Length;
        CommandCount -= request.LocalCallerCount;
        return true;
    }

    public void Fail(Request request, QuorumError error, string message)
    {
        if (!Remove(request)) return;
        if (request.MayBeApplied && error != QuorumError.OutcomeUnknown)
            (error, message) = (QuorumError.OutcomeUnknown, $"the command may or may not take effect, and its retry failed: {message}");
        metrics.RecordFailure(error);
        FailedCommandCount += request.LocalCallerCount;
        request.ReplyTo.Fail(error, message);
    }

    public void FailOverdue(TimeSpan now, MemberId leader)
    {
        if (now < _firstDeadline) return;
        _firstDeadline = TimeSpan.MaxValue;
        foreach (var request in All())
        {
            if (request.OverdueAt > now)
            {
                if (request.OverdueAt < _firstDeadline) _firstDeadline = request.OverdueAt;
                continue;
            }

            // A batch is overdue with its most impatient put, but its other puts may wait longer.
            if (request.Deadline > now && Split(request) is { } puts)
            {
                foreach (var put in puts) Defer(put);
                continue;
            }

            var waited = request.Timeout - (request.Deadline - request.OverdueAt);
            var (error, message) = ExplainTimeout(request, leader, $"{waited.TotalSeconds:0.###} s");
            if (request.Hold is not { Reason: not null } && !leader.IsNone && health.FindSlowStart(leader) is { } start)
                message = error == QuorumError.OutcomeUnknown
                    ? $"{start.Description} The command may or may not take effect: read the data before you retry."
                    : start.ToString();
            Fail(request, error, message);
        }
    }

    /// <summary>
    /// Fails the requests that wait for this node to apply more entries, so that their callers can fail over to another member.
    /// </summary>
    public void FailUnapplied(string reason)
    {
        foreach (var request in All())
        {
            if (request.Stage == RequestStage.Waiting) continue;
            if (request is { Kind: RequestKind.Query, Consistency: Consistency.Linearizable }) Fail(request, QuorumError.NoLeader, reason);
            else if (request.Kind == RequestKind.Command)
                Fail(request, QuorumError.OutcomeUnknown, $"The command may or may not take effect. {reason}");
        }
    }

    /// <summary>Returns the requests that were sent to a leader, or to this node's own core.</summary>
    public ImmutableArray<Request> GetSent() =>
        [.. _byId.Values.Where(request => request.Stage is RequestStage.Forwarded or RequestStage.InCore)];

    public ImmutableArray<Request> All() => [.. _byId.Values];

    private (QuorumError, string) ExplainTimeout(Request request, MemberId leader, string timeout) => request switch
    {
        { Stage: RequestStage.Waiting, Hold: { Reason: { } reason } hold } when !leader.IsNone => (hold.Error, reason),
        { Stage: RequestStage.Waiting } when !leader.IsNone && leader != replica.Self => (QuorumError.LeaderUnreachable,
            $"the leader {replica.NameOf(leader)} could not be reached within {timeout}; check the network between this node "
            + "and the leader"),
        { Stage: RequestStage.Waiting } => (QuorumError.NoLeader,
            $"no leader could be reached within {timeout}; check that a majority of the members is running and connected"),
        { IsQuery: true } => (QuorumError.TimedOut, $"no response within {timeout}; you can safely retry the request"),
        { Result: not null } => (QuorumError.OutcomeUnknown,
            $"the leader has applied the command, but {replica.Name} has not caught up within {timeout}; read the data on another member"),
        _ => (QuorumError.OutcomeUnknown,
            $"no response within {timeout}; the command may or may not take effect: read the data before you retry"),
    };

    private void Track(Request request)
    {
        if (request.Deadline < _firstDeadline) _firstDeadline = request.Deadline;
        _byId.Add(request.Id, request);
        _sizeBytes += request.Payload.Length;
        CommandCount += request.LocalCallerCount;
    }
}
