using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Admission;
using ActorQuorum.BackgroundTasks.Leases;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// Completes requests for <see cref="RequestRouter"/> once this node has applied the log entry that the response depends on. For a
/// linearizable read, that entry is the read index. Waits for entries that are not applied yet are registered with the
/// <see cref="StorageActor"/>.
/// </summary>
internal sealed class RequestResponder(
    ActorHost host, ReplicaView replica, RevisionCheck revisions, NodeMetrics metrics, PendingRequests pending, LeaseManager leases)
{
    private readonly List<(long RequestId, long Index)> _waits = [];

    /// <summary>Whether this node is the leader, according to the last status that the <see cref="NodeActor"/> received.</summary>
    public bool IsLeading { get; set; }

    /// <summary>Sends the waits collected in this mailbox batch to the <see cref="StorageActor"/>.</summary>
    public void Flush()
    {
        if (_waits.Count > 0) host.Storage.Tell(new AwaitIndexes([.. _waits]));
        _waits.Clear();
    }

    /// <summary>
    /// Continues reads that a quorum has confirmed (ReadIndex). For a forwarded query, the leader returns only the index, and the follower
    /// serves the read itself (dissertation §6.4).
    /// </summary>
    public void OnReadsConfirmed(ReadReady ready)
    {
        foreach (var id in ready.RequestIds)
        {
            if (pending.Find(id) is not { } request) continue;

            if (request.Kind == RequestKind.Lease) RespondToLease(ready.Index, request);
            else if (request.ReplyTo is not ReplyToPeer follower) RespondAt(ready.Index, request);
            else if (pending.Remove(request))
                follower.SendReadIndex(ready.Index, replica.IsDivergent ? 0 : revisions.Find(ready.Index));
        }
    }

    /// <summary>
    /// Responds to a lease request, at once if the lease manager can. Otherwise the request waits in the <see cref="StorageActor"/>, even
    /// if the index is already applied. That actor sends lease changes together with the end of the wait, so the lease manager has then
    /// seen all changes up to the index.
    /// </summary>
    private void RespondToLease(long index, Request request)
    {
        if (leases.TryRespondEarly(request) is not { } result) Await(index, request);
        else if (pending.Remove(request)) request.ReplyTo.Respond(result);
    }

    public void RespondAt(long index, Request request)
    {
        if (replica.State.AppliedIndex >= index) Respond(request);
        else Await(index, request);
    }

    public void Await(long index, Request request)
    {
        request.Stage = RequestStage.InStorage;
        _waits.Add((request.Id, index));
    }

    /// <summary>Responds to a command that this node has applied as the leader.</summary>
    public void Complete(Request request, CommandResult result, long index, bool isFromEntry)
    {
        if (pending.HandleSessionExpiry(request, result) || !pending.Remove(request)) return;
        metrics.ProposalSeconds.Record((host.Now - (request.Deadline - request.Timeout)).TotalSeconds);
        if (request.ReplyTo is ReplyToPeer follower) follower.Respond(result, index, isFromEntry);
        else request.ReplyTo.Respond(result);
    }

    /// <summary>Responds to a request whose index is applied.</summary>
    public void Respond(Request request)
    {
        // The request was forwarded, and the leader's result has already arrived. It was held until this node had applied the entry.
        if (request.Result is { } leaderResult)
        {
            if (!pending.HandleSessionExpiry(request, leaderResult) && pending.Remove(request)) request.ReplyTo.Respond(leaderResult);
            return;
        }

        var result = request.Kind == RequestKind.Lease ? leases.Respond(request) : null;

        // The lease manager cannot respond yet, or this node is no longer the leader, so retry the request.
        if (result is null && request.Kind == RequestKind.Lease)
        {
            if (IsLeading) pending.Defer(request);
            else pending.Requeue(request);
            return;
        }

        // Take the view (an immutable copy of the store's state) before checking whether this member has diverged from the others.
        // Divergence is flagged before the wrong state is published, so in this order a wrong view is never served.
        var view = replica.State.View;
        if (result is null && MemberFitnessCheck.FindDivergence(replica, request) is { } rejection)
            pending.Fail(request, rejection.Error, rejection.Reason!);
        if (!pending.Remove(request)) return;
        if (result is null) request.ReplyTo.RespondFrom(view);
        else request.ReplyTo.Respond(result);
    }
}
