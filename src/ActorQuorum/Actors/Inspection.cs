using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Capabilities;
using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// Collects debug information. The object is passed from actor to actor: each adds its own state, and the last one reports the
/// result. This needs no shared state and costs nothing until an inspection is requested.
/// </summary>
internal sealed class Inspection(NodeContext context, NodeView view, IPeers peers, Action<NodeInspection> answer)
{
    private readonly List<QueueLength> _queues = [];
    private NodeInspection? _result;

    /// <summary>Records the mailbox sizes first, so that they do not include the inspection's own messages.</summary>
    public void Begin()
    {
        foreach (var (actor, waiting) in context.Mailboxes) _queues.Add(new($"mailbox {actor}", waiting, null));
        context.Node.Tell(new InspectNode(this));
    }

    public void AddNode(PendingRequests pending)
    {
        _queues.Add(new("requests pending", pending.Count, pending.MaxRequests));
        _queues.Add(new("requests leaderless", pending.WaitingCount, pending.MaxRequests));
        context.Election.Tell(new InspectElection(this));
    }

    public void AddElection(RaftCore core, TimeSpan now)
    {
        var status = view.Status with
        {
            Role = core.Role, Term = core.Term, Leader = core.Leader, LastIndex = core.Log.LastIndex,
            CommitIndex = core.CommitIndex, AppliedIndex = core.AppliedIndex, CanVote = core.CanVote,
        };
        _result = new()
        {
            Status = status,
            Vote = core.Vote,
            FirstIndex = core.Log.FirstIndex,
            LastTerm = core.Log.LastTerm,
            DurableIndex = core.Log.DurableIndex,
            Followers =
            [
                .. core.Followers.Select(follower => new FollowerProgress(
                    follower.Id, follower.MatchIndex, follower.NextIndex, follower.IsProbing, follower.CanVote, follower.InFlightCount,
                    now - follower.LastHeard)),
            ],
            Peers =
            [
                .. status.Members.Where(member => member.Id != core.Self)
                    .Select(member => peers.GetConnectionStatus(member.Id) with { Queue = peers.MeasureQueue(member.Id) }),
            ],
        };
        context.Storage.Tell(new InspectStorage(this));
    }

    /// <summary>Adds the StorageActor's state and completes the inspection.</summary>
    public void AddStorage(int gathering, int writing, int waitingReads)
    {
        _queues.Add(new("disk gathering", gathering, null));
        _queues.Add(new("disk writing", writing, null));
        _queues.Add(new("reads behind apply", waitingReads, null));
        answer(_result! with { Queues = _queues });
    }
}

internal sealed record InspectNode(Inspection Inspection) : NodeMessage;

internal sealed record InspectElection(Inspection Inspection);

internal sealed record InspectStorage(Inspection Inspection) : StorageMessage;
