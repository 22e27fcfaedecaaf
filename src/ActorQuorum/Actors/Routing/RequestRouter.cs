using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Leases;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Actors.Routing;

/// <summary>Routes the requests that arrive at the <see cref="NodeActor"/>, and responds to each exactly once.</summary>
/// <remarks>
/// <list type="number">
/// <item>A serializable read is served from the local state.</item>
/// <item>Commands are batched (group commit), and linearizable reads that arrive together share one ReadIndex request.</item>
/// <item>Admission control can defer or reject a request.</item>
/// <item>The leader passes the request to its Raft core, and a follower forwards it to the leader. Without a leader, it waits.</item>
/// <item>The response is sent once this node has applied the entry that it depends on.</item>
/// </list>
/// After a leader change or a lost connection, <see cref="PendingRequests"/> decides whether a request is safe to retry.
/// </remarks>
internal sealed class RequestRouter(
    ActorHost host, ReplicaView replica, NodeOptions options, MemberHealthView health, CommandSet commandSet,
    WriteDeduplicator deduplicator, MemoryBudget memory, IPeers peers, RevisionCheck revisions, NodeMetrics metrics,
    PendingRequests pending, IAdmissionCheck[] admissionChecks, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> stampCommand,
    LeaseManager leases, List<object> electionOutbox)
{
    private const string AppliedElsewhere = "the leader has applied the command, but this node stopped before it did; do not retry it";
    private const string NoReason = "the leader gave no reason";

    private readonly RequestOutbox _outbox = new(peers, pending.Memory, memory.Heap?.MaxForwardedResponseBytes);

    /// <summary>Numbers this node's writes, so that the state machine can recognize a retry as a duplicate.</summary>
    private readonly NodeWriteSession _session = new(replica, pending);

    /// <summary>Tracks how much the proposed, unapplied commands will add to the store, for admission control.</summary>
    private readonly PendingGrowth _growth = new(replica, options.Log.GetOvershootBytes());
    private readonly RequestResponder _responder = new(host, replica, revisions, metrics, pending, leases);
    private readonly List<Request> _reads = [];
    private ShutdownReason? _shutdown;
    private MemberId _leader;

    private CommandBatcher Batcher => field ??= new(host, replica, options.Limits, pending, Route);

    public void Accept(Request request)
    {
        if (_shutdown is { } reason)
        {
            request.ReplyTo.Fail(reason.Error, reason.Text);
        }
        else if (memory.Heap?.LargestRequestBytes is { } maxBytes && request.Payload.Length > maxBytes)
        {
            request.ReplyTo.Fail(
                QuorumError.TooLarge,
                $"the request has {request.Payload.Length} bytes, but {replica.Name} has memory for {maxBytes}; "
                + "send less at a time, or give the process more memory");
        }
        else if (request.Kind == RequestKind.Command)
        {
            AcceptCommand(request);
        }
        else if (request is { Kind: RequestKind.Query, Consistency: Consistency.Linearizable, IsForwarded: false } && !replica.IsDivergent)
        {
            metrics.LinearizableReads++;
            _reads.Add(request);
        }
        else
        {
            pending.Add(request, host.Now);
            Route(request);
        }
    }

    public void Accept(MemberId from, Forward forward)
    {
        metrics.ReceivedForwarded++;
        var reply = new ReplyToPeer(_outbox, from, forward);
        if (Command.IsForRenewal(forward.Payload) ? pending.IsFullForRenewals : pending.IsFull)
            reply.Fail(QuorumError.Overloaded, $"overloaded: {pending.Count} requests are pending on the leader; retry later");
        else
            Accept(new(forward.Kind, Consistency.Linearizable, forward.Payload, forward.Timeout, reply) { IsForwarded = true });
    }

    /// <summary>
    /// Handles the leader's reply to a forwarded request. The client gets it only once this node has applied the entry that it depends on.
    /// </summary>
    public void OnReply(MemberId from, ForwardReply reply)
    {
        memory.RecordArrays(reply.Result?.Payload.Length ?? 0, RequestOutbox.RemotingCopies);
        if (pending.Find(reply.RequestId) is not { Result: null } request) return;

        // Normally only the member to which the request was last sent may reply. A late success from a former leader counts too, because
        // the cluster does not remember large results, so a retry through the new leader could not return it.
        var isLateResult = request.MayBeApplied && reply.Result is { IsSuccess: true };
        if (!isLateResult && (request.Stage != RequestStage.Forwarded || request.SentTo != from)) return;
        if (reply.Result is { } result) pending.KeepResult(request, result);
        revisions.Compare(from, reply.ReadIndex, reply.ReadRevision, isLeader: true);
        if (reply.Error is not { } error) _responder.RespondAt(Math.Max(reply.ReadIndex, reply.AppliedIndex), request);

        // After these two errors, the request had no effect, so it is safe to retry.
        else if (error is QuorumError.NoLeader or QuorumError.Stopped) pending.Defer(request);
        else if (error == QuorumError.OutcomeUnknown) pending.Abandon(request, reply.Detail ?? NoReason);

        // If a combined put request did not fit, retry its puts separately, because some of them may fit. Any other error is final.
        else if (error != QuorumError.NoSpace || !TrySplitAndRoute(request)) pending.Reject(request, error, reply.Detail ?? NoReason);
    }

    public void OnElectionTurn(ElectionTurn turn)
    {
        var hasNewLeader = turn.Status.Leader != _leader && !turn.Status.Leader.IsNone;
        _leader = turn.Status.Leader;
        _responder.IsLeading = _leader == replica.Self;
        foreach (var rejected in turn.Rejected)
        {
            OnEnded(rejected.RequestId);
            if (pending.Find(rejected.RequestId) is not { Stage: RequestStage.InCore } request) continue;
            if (!rejected.IsOverloaded) pending.Requeue(request);
            else
                pending.Reject(request, QuorumError.Overloaded,
                    "overloaded: the leader is waiting for a majority to store earlier entries; retry later");
        }

        if (turn.Membership is { } membership) MembershipResponder.Deliver(membership, pending, replica.State.View.Revision);
        foreach (var ready in turn.Reads) _responder.OnReadsConfirmed(ready);

        // After a leader change, retry the requests that went to a former leader, because it may never reply. Queries that this node
        // accepted as the leader need no retry here, because its own Raft core rejects them.
        foreach (var request in hasNewLeader ? pending.GetSent() : [])
            if (request.CanRetry && request.SentTo != _leader && !(request.IsQuery && request.SentTo == replica.Self))
                pending.OnLeaderLost(request, "the leader has changed");

        // Route the waiting requests if there is a new leader, or if the core returned requests because this node no longer leads. While it
        // still leads (during a leadership transfer), they wait for the next tick, because the core would reject them again in a busy loop.
        if (hasNewLeader || (_leader != replica.Self && (!turn.Rejected.IsEmpty || turn.Membership is not null))) RouteWaiting();
    }

    public void OnWaitEnded(CompletedWait wait)
    {
        OnEnded(wait.RequestId);
        if (pending.Find(wait.RequestId) is not { } request) return;
        if (wait.Outcome == WaitOutcome.Applied)
        {
            if (wait.Result is { } result) _responder.Complete(request, request.Result ?? result, wait.Index, isFromEntry: true);
            else if (request.Stage == RequestStage.InStorage) _responder.Respond(request);
        }
        else if (request.Stage == RequestStage.InCore)
        {
            if (wait.Outcome == WaitOutcome.Replaced) pending.Requeue(request);
            else pending.Abandon(request, "a snapshot from the leader replaced the command's log entry; read the data before you retry");
        }
    }

    /// <summary>Responds to a forwarded put from this node's own state machine, which computes the same result as the leader's.</summary>
    public void OnOwnWriteApplied(OwnWrite write)
    {
        if (_session.Find(write.Number) is not { } request) return;
        if (replica.IsDivergent) pending.Abandon(request, "this member's result may be wrong");
        else if (pending.Remove(request)) request.ReplyTo.Respond(write.Result);
    }

    /// <summary>
    /// Called when an installed snapshot has replaced unapplied entries. Forwarded puts among those entries will never reach
    /// <see cref="OnOwnWriteApplied"/>, so they are retried, and deduplication returns their original results.
    /// </summary>
    public void OnEntriesSkipped()
    {
        foreach (var request in pending.GetSent().Where(request => request is { Stage: RequestStage.Forwarded, CompletesLocally: true }))
            pending.Abandon(request, "a snapshot from the leader may include the command");
    }

    public void OnPeerLost(MemberId peer)
    {
        foreach (var request in pending.GetSent().Where(request => request.SentTo == peer))
            pending.OnLeaderLost(request, $"the connection to the leader {replica.NameOf(peer)} was lost before the response arrived");
    }

    public void Tick()
    {
        _outbox.Tick();
        pending.FailOverdue(host.Now, _leader);
        if (replica.DrainReason is not null && health.ExplainWhyStuck() is { } reason) pending.FailUnapplied(reason);
        RouteWaiting();
    }

    public void RouteWaiting()
    {
        // Without a leader, requests keep waiting, unless this node was removed from the cluster (detached) and must fail them.
        if (pending.WaitingCount == 0 || (_leader.IsNone && !replica.IsDetached)) return;

        // Each applied batch frees memory for only a part of a burst, so the rest is not routed and deferred again.
        foreach (var request in pending.TakeWaiting(request => _leader == replica.Self && _growth.StillDelays(request)))
            if (!TrySplitAndRoute(request))
                Route(request);
    }

    /// <summary>Sends the commands, reads and replies that were collected in this mailbox batch.</summary>
    public void Flush()
    {
        Batcher.EndTurn(_leader);
        RouteReads();
        _responder.Flush();
        foreach (var unsent in _outbox.Flush())
            if (pending.Find(unsent.RequestId) is { Stage: RequestStage.Forwarded } request)
                pending.Defer(request);
    }

    public void Stop(ShutdownReason reason)
    {
        Batcher.FailAll(reason.Error, reason.Text);
        RouteReads();
        _shutdown = reason;
        foreach (var request in pending.All())
        {
            if (request.Stage == RequestStage.Waiting || request.IsQuery) pending.Fail(request, reason.Error, reason.Text);
            else pending.Fail(request, QuorumError.OutcomeUnknown, request.Result is null ? reason.UnknownOutcomeText : AppliedElsewhere);
        }

        _outbox.Flush();
        _outbox.DropWaiting();
    }

    /// <summary>Alarms and hashes describe the member itself, and operators need them while it has no leader.</summary>
    private static bool ReadsKeys(Request query) =>
        Command.TryDecode(query.Payload, out var kind, out _) && kind is not (CommandKind.Alarm or CommandKind.HashKV);

    private void AcceptCommand(Request request)
    {
        var isFromMember = request.IsForwarded || request.IsFromNode;
        var rejection = commandSet.Validate(request.Payload, out var processor, isFromMember);
        request.Processor = processor;
        if (rejection is null) Batcher.Add(request);
        else request.ReplyTo.Respond(rejection);
    }

    private void OnEnded(long requestId)
    {
        _growth.Remove(requestId);
        leases.OnCommandCompleted(requestId);
        Batcher.OnEnded(requestId);
    }

    /// <summary>
    /// Splits a combined put request that was held back, so that each put is admitted and cancelled separately. Returns false for other
    /// requests.
    /// </summary>
    private bool TrySplitAndRoute(Request request)
    {
        if (pending.Split(request) is not { } puts) return false;
        foreach (var put in puts) Route(put);
        return true;
    }

    /// <summary>
    /// Combines the linearizable reads of a mailbox batch into one request, because a single read index is valid for all of them.
    /// </summary>
    private void RouteReads()
    {
        if (_reads.Count == 0) return;
        var read = _reads.Count == 1 ? _reads[0] : new Request(
            RequestKind.Query, Consistency.Linearizable, default, _reads[0].Timeout,
            new SharedReply([.. _reads.Select(request => request.ReplyTo)]));
        _reads.Clear();
        pending.Add(read, host.Now);
        Route(read);
    }

    /// <summary>Routes a request. If there is no leader, the request waits until one is elected or the deadline passes.</summary>
    private void Route(Request request)
    {
        if (request is { Kind: RequestKind.Query, Consistency: Consistency.Serializable })
        {
            if (replica.HasCaughtUp || !ReadsKeys(request)) _responder.Await(0, request);
            else pending.Defer(request);
        }
        else if (Admit(request) is { } hold)
        {
            if (TrySplitAndRoute(request)) return;

            // The request is not admitted, for example because the store is full. If it is the retry of a write that this node has already
            // applied, return the original result instead of an error.
            if (request.Kind == RequestKind.Command && deduplicator.FindEarlierResult(request.Outgoing) is { } earlier
                && replica.State is var state && state.View.Revision >= earlier.Revision && !replica.IsDivergent)
                _responder.Complete(request, earlier, state.AppliedIndex, isFromEntry: false);
            else if (hold.CanWait) pending.Defer(request, hold);
            else pending.Reject(request, hold.Error, hold.Reason!);
        }
        else
        {
            RouteToLeader(request);
        }
    }

    private void RouteToLeader(Request request)
    {
        if (!_leader.IsNone) _session.AssignSequenceNumber(request);
        if (_leader == replica.Self)
        {
            RouteToCore(request);
        }
        else if (request.IsForwarded)
        {
            pending.Fail(request, QuorumError.NoLeader, "this member is not the leader");
        }
        else if (replica.IsDetached)
        {
            pending.Fail(request, QuorumError.NotAMember,
                $"{replica.Name} was removed from its cluster: send the request to a member, or add this node again");
        }
        else if (_leader.IsNone || !_outbox.Send(_leader, request.ToForward(host.Now, replica.Core, replica.Incarnation)))
        {
            pending.Defer(request);
        }
        else
        {
            metrics.Forwarded++;
            (request.Stage, request.SentTo) = (RequestStage.Forwarded, _leader);
        }
    }

    /// <summary>
    /// Admission control. Returns null if the request may proceed, and otherwise a <c>Hold</c>: the reason to delay or reject it.
    /// </summary>
    private Hold? Admit(Request request)
    {
        if (pending.Admit(request) is { } full) return full;

        // Run the other checks last, because they reserve disk space for a command that they admit.
        if (request.Kind == RequestKind.Command && _leader == replica.Self && _growth.Admit(request) is { } wait) return wait;
        foreach (var check in admissionChecks)
            if (check.Admit(request) is { } hold)
                return hold;
        return null;
    }

    private void RouteToCore(Request request)
    {
        request.Stage = RequestStage.InCore;
        request.SentTo = replica.Self;
        if (request.Kind == RequestKind.Command)
        {
            metrics.Proposals++;
            _growth.Add(request);
            leases.OnProposed(request);
            Batcher.OnProposed(request.Id);
            electionOutbox.Add(new Propose(request.Id, stampCommand(request.Outgoing)));
        }
        else if (request.IsQuery)
        {
            electionOutbox.Add(new Read(request.Id)
            {
                CanWait = request.IsRoutine, Witness = (request.ReplyTo as ReplyToPeer)?.Witness,
            });
        }
        else if (MembershipChange.TryDecode(request.Payload.Span, out var change))
        {
            electionOutbox.Add(new ChangeMembers(request.Id, change!));
        }
        else
        {
            pending.Fail(request, QuorumError.Refused,
                $"a request of {request.Payload.Length} bytes is not a valid membership change; run the same release on all nodes");
        }
    }
}
