using System.Collections.Immutable;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>Routes each request to the local core, the local state machine or the leader.</content>
internal sealed partial class NodeActor
{
    private void Accept(Request request)
    {
        if (_shutdown is { } reason)
        {
            request.ReplyTo.Fail(reason.Error, reason.Text);
            return;
        }

        if (request.Kind == RequestKind.Command && Validate is not null)
        {
            if (Validate(request.Payload, out var processor) is { } rejection)
            {
                request.ReplyTo.Answer(rejection);
                return;
            }

            request.Processor = processor;
        }

        if (request is { Kind: RequestKind.Query, Consistency: Consistency.Linearizable, IsForwarded: false })
        {
            tally.LinearizableReads++;
            _reads.Add(request);
            return;
        }

        _pending.Add(request, context.Now);
        Route(request);
    }

    /// <summary>Routes a request. If there is no leader, the request waits until one is elected or the deadline passes.</summary>
    private void Route(Request request)
    {
        if (request.Kind == RequestKind.Query && request.Consistency == Consistency.Serializable)
        {
            // A query without a payload only fetches a view for a cost estimate.
            if (!request.Payload.IsEmpty) tally.SerializableReads++;
            request.Stage = RequestStage.InStorage;
            context.Storage.Tell(new ViewRequest(0, [request.Id]));
        }
        else if (NeedsHigherLevel(request) && !view.IsDetached)
        {
            if (Levels.IsBlocked(request.Payload, MemberIds)) FailForLevel(request);
            else _pending.Defer(request);
        }
        else if (view.Core.Leader == self)
        {
            RouteToCore(request);
        }
        else if (request.IsForwarded)
        {
            Fail(request, QuorumError.NoLeader, "this member is not the leader");
        }
        else if (view.IsDetached)
        {
            Fail(request, QuorumError.NotAMember,
                $"{view.NameOf(self)} was removed from its cluster: send the request to a member, or add this node again");
        }
        else if (view.Core.Leader.IsNone || !_outbox.Send(view.Core.Leader, CreateForward(request)))
        {
            _pending.Defer(request);
        }
        else
        {
            tally.Forwarded++;
            request.Stage = RequestStage.Forwarded;
            request.ForwardedTo = view.Core.Leader;
        }
    }

    private bool NeedsHigherLevel(Request request) => request.Kind == RequestKind.Command && !Levels.Admits(request.Payload);

    private void FailForLevel(Request request) => Fail(request, QuorumError.UpgradeNeeded, Levels.Explain(request.Payload, MemberIds));

    private void RouteToCore(Request request)
    {
        if (request.Kind == RequestKind.Command && ValidateSpace(request) is { } why)
        {
            if (WillHaveSpace) _pending.Defer(request);
            else Fail(request, QuorumError.NoSpace, why);
            return;
        }

        if (request.Kind == RequestKind.Change)
        {
            ProposeChange(request);
            return;
        }

        if (!TryAdmitCommand(request) || (request.Kind == RequestKind.Lease && !PrepareLease(request))) return;
        if (request.Kind == RequestKind.Command)
        {
            tally.Proposals++;
            NoteRevoke(request.Payload);
        }

        request.Stage = RequestStage.InCore;
        context.Election.Tell(request.Kind == RequestKind.Command
            ? new Propose(request.Id, request.Payload)
            : new Read(request.Id) { CanWait = request.Kind == RequestKind.Lease });
    }

    private Forward CreateForward(Request request) =>
        new(request.Id, request.Kind, request.Kind == RequestKind.Query ? default : request.Payload, request.Deadline - context.Now);

    private void OnRefused(Refused refused)
    {
        if (_pending.Find(refused.RequestId) is not { } request)
        {
            OnExpiryRefused(refused);
            _compaction.Refused(refused);
            _alarm.Refused(refused);
            OnLeaseTimesRefused(refused);
            Levels.Refused(refused);
            return;
        }

        if (refused.IsOverloaded)
            Fail(request, QuorumError.Overloaded,
                "overloaded: the leader is waiting for a majority to store earlier entries; retry later");
        else
            Requeue(request);
    }

    /// <summary>
    /// Retries a request that had no effect. A local request waits for the next leader, and a forwarded one goes back to its sender.
    /// </summary>
    private void Requeue(Request request)
    {
        if (request.IsForwarded) Fail(request, QuorumError.NoLeader, "this member is no longer the leader");
        else _pending.Defer(request);
    }

    private void RouteWaiting()
    {
        foreach (var request in _pending.TakeWaiting()) Route(request);
    }

    private void OnCommandsApplied(ImmutableArray<AppliedCommand> commands)
    {
        // A replaced entry can never be committed (log matching), so its command was not applied and is safe to retry.
        foreach (var request in _pending.CompleteApplied(commands, tally.ProposalSeconds, context.Now)) Requeue(request);
        if (tally.SurplusRevision > 0) ProposeCompaction(tally.SurplusRevision);
        if (!view.Core.Leader.IsNone) RouteWaiting();
    }

    private void AcceptForwarded(MemberId from, Forward forward)
    {
        tally.ReceivedForwarded++;
        var reply = new ReplyToPeer(_outbox, from, forward);
        if (_pending.IsFull)
            reply.Fail(QuorumError.Overloaded, $"overloaded: {_pending.Count} requests are pending on the leader; retry later");
        else
            Accept(new(forward.Kind, Consistency.Linearizable, forward.Payload, forward.Timeout, reply) { IsForwarded = true });
    }

    private void OnForwardReply(MemberId from, ForwardReply reply)
    {
        _memory.RecordArrays(reply.Result?.Payload.Length ?? 0, RequestOutbox.RemotingCopies);
        if (_pending.Find(reply.RequestId) is not { Stage: RequestStage.Forwarded } request || request.ForwardedTo != from) return;
        if (reply.Result is { } result)
        {
            if (_pending.Remove(request)) request.ReplyTo.Answer(result);
        }
        else if (reply.ReadIndex > 0)
        {
            request.Stage = RequestStage.InStorage;
            context.Storage.Tell(new ViewRequest(reply.ReadIndex, [request.Id]));
        }
        else if (reply.Error is QuorumError.NoLeader or QuorumError.Stopped)
        {
            // The request had no effect, so it is safe to retry.
            _pending.Defer(request);
        }
        else
        {
            Fail(request, reply.Error ?? QuorumError.OutcomeUnknown, reply.Detail ?? "the leader gave no reason");
        }
    }

    /// <summary>
    /// Handles a lost connection. Queries forwarded to the peer are retried. Forwarded commands fail with an unknown outcome, because
    /// the peer may have received them.
    /// </summary>
    private void OnPeerLost(MemberId peer)
    {
        if (tally.FindPeer(peer) is { } peerTally) peerTally.ConnectionsLost++;
        context.Election.Tell(new Unreachable(peer));
        if (view.Core.Leader == self) Availability?.RecordDisconnect(peer, context.Now);
        foreach (var request in _pending.GetForwarded())
        {
            if (request.ForwardedTo != peer) continue;
            if (request.IsQuery)
                _pending.Defer(request);
            else
                Fail(request, QuorumError.OutcomeUnknown,
                    $"the connection to the leader {view.NameOf(peer)} was lost before the answer arrived");
        }
    }

    private void FailOverdue(Request request)
    {
        var timeout = $"{request.Timeout.TotalSeconds:0.###} s";
        if (request.Stage == RequestStage.Waiting && !view.Core.Leader.IsNone && NeedsHigherLevel(request))
            FailForLevel(request);
        else if (ExplainWait(request) is { } reason)
            Fail(request, QuorumError.UnknownProcessor, reason);
        else if (request is { Stage: RequestStage.Waiting, Kind: RequestKind.Command } && IsLeading && ValidateSpace(request) is { } why)
            Fail(request, QuorumError.NoSpace, why);
        else if (request.Stage == RequestStage.Waiting && !view.Core.Leader.IsNone && view.Core.Leader != self)
            Fail(request, QuorumError.LeaderUnreachable,
                $"the leader {view.NameOf(view.Core.Leader)} could not be reached within {timeout}; "
                + "check the network between this node and the leader");
        else if (request.Stage == RequestStage.Waiting)
            Fail(request, QuorumError.NoLeader,
                $"no leader could be reached within {timeout}; check that a majority of the members is running and connected");
        else if (request.IsQuery)
            Fail(request, QuorumError.TimedOut, $"no answer within {timeout}; you can safely retry the request");
        else
            Fail(request, QuorumError.OutcomeUnknown,
                $"no answer within {timeout}; the command may or may not take effect: read the data before you retry");
    }

    private void Fail(Request request, QuorumError error, string message)
    {
        if (!_pending.Remove(request)) return;
        tally.RecordFailure(error);
        request.ReplyTo.Fail(error, message);
    }
}
