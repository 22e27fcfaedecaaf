using ActorQuorum.Core.Raft;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Shared;

/// <summary>
/// Builds a node's <see cref="DebugReport"/>. This object is sent as a message to the <see cref="NodeActor"/>, the
/// <see cref="ElectionActor"/> and the <see cref="StorageActor"/> in that order. Each adds its own state, and the last one passes the
/// report to the callback, so no state is shared between actors.
/// </summary>
internal sealed class Inspection(ActorHost host, ReplicaView replica, IPeers peers, Action<DebugReport> onCompleted)
{
    private readonly List<QueueLength> _queues = [];
    private DebugReport? _result;

    /// <summary>Records the mailbox sizes first, so that they do not include the inspection's own messages.</summary>
    public void Begin()
    {
        foreach (var (actor, waiting) in host.Mailboxes) _queues.Add(new($"mailbox {actor}", waiting, null));
        host.Node.Tell(this);
    }

    public void AddNode(PendingRequests pending)
    {
        _queues.Add(new("requests pending", pending.Count, pending.MaxRequests));
        _queues.Add(new("requests leaderless", pending.WaitingCount, pending.MaxRequests));
        host.Election.Tell(this);
    }

    public void AddElection(RaftCore core, TimeSpan now)
    {
        var status = replica.Status;
        _result = new()
        {
            Status = status with
            {
                Role = core.Role, Term = core.Term, Leader = core.Leader, LastIndex = core.Log.LastIndex,
                CommitIndex = core.CommitIndex, AppliedIndex = core.AppliedIndex, CanVote = core.CanVote,
            },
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
        host.Storage.Tell(this);
    }

    /// <summary>Adds the StorageActor's state and completes the inspection.</summary>
    /// <param name="gathering">The log writes that wait for the next group commit.</param>
    /// <param name="writing">The log writes in the group commit that is in progress.</param>
    /// <param name="waitingReads">The reads that wait for an entry to be applied.</param>
    public void AddStorage(int gathering, int writing, int waitingReads)
    {
        _queues.Add(new("disk gathering", gathering, null));
        _queues.Add(new("disk writing", writing, null));
        _queues.Add(new("reads behind apply", waitingReads, null));
        onCompleted(_result! with { Queues = _queues });
    }
}
