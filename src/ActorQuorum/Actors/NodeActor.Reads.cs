using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>Linearizable reads.</content>
internal sealed partial class NodeActor
{
    private readonly List<Request> _reads = [];

    /// <summary>Combines the queued reads into one request, because a single read index is valid for all of them.</summary>
    private void RouteReads()
    {
        if (_reads.Count == 0) return;
        var read = _reads.Count == 1 ? _reads[0] : new Request(
            RequestKind.Query, Consistency.Linearizable, default, _reads[0].Timeout,
            new SharedReply([.. _reads.Select(request => request.ReplyTo)]));
        _reads.Clear();
        _pending.Add(read, context.Now);
        Route(read);
    }

    /// <summary>
    /// Serves reads whose read index is confirmed. For a forwarded query, the leader returns only the index, and the follower answers
    /// from its own state (dissertation §6.4).
    /// </summary>
    private void FetchView(ReadReady ready)
    {
        var needsLocalView = false;
        foreach (var id in ready.RequestIds)
        {
            if (_pending.Find(id) is not { } request) continue;
            if (request is { Kind: RequestKind.Query, ReplyTo: ReplyToPeer follower })
            {
                if (_pending.Remove(request)) follower.ReadAt(ready.Index);
                continue;
            }

            request.Stage = RequestStage.InStorage;
            needsLocalView = true;
        }

        if (needsLocalView) context.Storage.Tell(new ViewRequest(ready.Index, ready.RequestIds));
    }

    private void OnViewReady(ViewReady ready)
    {
        foreach (var id in ready.RequestIds)
        {
            if (id == CheckViewId) HashView(ready.View);
            if (_pending.Find(id) is not { } request) continue;
            if (request.Kind == RequestKind.Lease) AnswerLease(request);
            else if (_pending.Remove(request)) request.ReplyTo.AnswerFrom(ready.View);
        }
    }
}
