using System.Text.Json;
using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Debug;

/// <summary>
/// The gRPC service that dumps a node's internal Raft state for troubleshooting: log indexes, follower progress, peer connections and queue
/// lengths. It is not part of etcd's API.
/// </summary>
internal sealed class DebugService(IQuorumNode node) : Wire.Debug.DebugBase
{
    public override async Task<DumpResponse> Dump(DumpRequest request, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not { } inspectable)
        {
            throw ErrorTable.Unsupported("has no debug information");
        }

        return ToResponse(await inspectable.InspectAsync(context.CancellationToken));
    }

    private static DumpResponse ToResponse(DebugReport report)
    {
        var status = report.Status;
        return new()
        {
            Header = new Header
            {
                ClusterId = status.ClusterId, MemberId = status.Self.Id.Value, Revision = status.Revision, RaftTerm = (ulong)status.Term,
            },
            Name = status.Self.Name,
            Role = JsonNamingPolicy.KebabCaseLower.ConvertName(status.Role.ToString()),
            Term = status.Term,
            Vote = report.Vote.Value,
            VoteName = GetName(report.Vote, status),
            Leader = status.Leader.Value,
            LeaderName = GetName(status.Leader, status),
            Proven = status.CanVote,
            FirstIndex = report.FirstIndex,
            LastIndex = status.LastIndex,
            LastTerm = report.LastTerm,
            CommitIndex = status.CommitIndex,
            AppliedIndex = status.AppliedIndex,
            DurableIndex = report.DurableIndex,
            LogSizeBytes = status.LogSizeBytes,
            Followers = { report.Followers.Select(follower => ToWire(follower, status)) },
            Peers =
            {
                report.Peers.Select(peer => new Peer
                {
                    Id = peer.Id.Value,
                    Name = GetName(peer.Id, status),
                    Connected = peer.IsConnected,
                    QueuedMessages = peer.Queue.Messages,
                    QueuedBytes = peer.Queue.Bytes,
                }),
            },
            Queues = { report.Queues.Select(queue => new Queue { Name = queue.Name, Length = queue.Length, Limit = queue.Limit ?? 0 }) },
        };
    }

    private static Follower ToWire(FollowerProgress follower, NodeStatus status) => new()
    {
        Id = follower.Id.Value,
        Name = GetName(follower.Id, status),
        MatchIndex = follower.MatchIndex,
        NextIndex = follower.NextIndex,
        Probing = follower.IsProbing,
        Proven = follower.CanVote,
        UnderWay = follower.InFlight,
        SinceHeardMs = (long)follower.SinceHeard.TotalMilliseconds,
    };

    private static string GetName(MemberId id, NodeStatus status) =>
        id.IsNone ? "" : status.Members.FirstOrDefault(member => member.Id == id)?.Name ?? id.ToString();
}
