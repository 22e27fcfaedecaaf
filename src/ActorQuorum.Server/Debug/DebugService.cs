using ActorQuorum.Capabilities;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Debug;

internal sealed class DebugService(IQuorumNode node) : Wire.Debug.DebugBase
{
    public override async Task<DumpResponse> Dump(DumpRequest request, ServerCallContext context)
    {
        if (node is not IInspectableNode inspectable)
        {
            throw new Status(StatusCode.Unimplemented, "actorquorum: this kind of node has no debug information").ToException();
        }

        return Response(await inspectable.InspectAsync(context.CancellationToken));
    }

    private static DumpResponse Response(NodeInspection seen)
    {
        var status = seen.Status;
        var response = new DumpResponse
        {
            Header = new Header
            {
                ClusterId = status.ClusterId, MemberId = status.Self.Id.Value, Revision = status.Revision, RaftTerm = (ulong)status.Term,
            },
            Name = status.Self.Name,
            Role = NameOf(status.Role),
            Term = status.Term,
            Vote = seen.Vote.Value,
            VoteName = NameOf(seen.Vote, status),
            Leader = status.Leader.Value,
            LeaderName = NameOf(status.Leader, status),
            Proven = status.CanVote,
            FirstIndex = seen.FirstIndex,
            LastIndex = status.LastIndex,
            LastTerm = seen.LastTerm,
            CommitIndex = status.CommitIndex,
            AppliedIndex = status.AppliedIndex,
            DurableIndex = seen.DurableIndex,
            LogSizeBytes = status.LogSizeBytes,
        };
        response.Followers.AddRange(seen.Followers.Select(follower => WireOf(follower, status)));
        response.Peers.AddRange(seen.Peers.Select(peer => new Peer
        {
            Id = peer.Id.Value,
            Name = NameOf(peer.Id, status),
            Connected = peer.IsConnected,
            QueuedMessages = peer.QueuedMessages,
            QueuedBytes = peer.QueuedBytes,
        }));
        response.Queues.AddRange(
            seen.Queues.Select(queue => new Queue { Name = queue.Name, Length = queue.Length, Limit = queue.Limit ?? 0 }));
        return response;
    }

    private static Follower WireOf(FollowerProgress follower, NodeStatus status) => new()
    {
        Id = follower.Id.Value,
        Name = NameOf(follower.Id, status),
        MatchIndex = follower.MatchIndex,
        NextIndex = follower.NextIndex,
        Probing = follower.IsProbing,
        Proven = follower.CanVote,
        UnderWay = follower.UnderWay,
        SinceHeardMs = (long)follower.SinceHeard.TotalMilliseconds,
    };

    private static string NameOf(Role role) => role switch
    {
        Role.Leader => "leader",
        Role.Candidate => "candidate",
        Role.PreCandidate => "pre-candidate",
        _ => "follower",
    };

    private static string NameOf(MemberId id, NodeStatus status) =>
        id.IsNone ? "" : status.Members.FirstOrDefault(member => member.Id == id)?.Name ?? id.ToString();
}
