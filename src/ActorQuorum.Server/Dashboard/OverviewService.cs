using ActorQuorum.Node;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Streams live cluster overviews to the web page. It is not part of etcd's API.</summary>
internal sealed class OverviewService(IQuorumNode node, CallAccess access, TimeProvider time) : Overview.OverviewBase
{
    private readonly OverviewFeed? _feed = IServedNode.Of(node) is { } surveys ? new(node, surveys, time) : null;

    public override async Task Watch(
        OverviewRequest request, IServerStreamWriter<ClusterOverview> responseStream, ServerCallContext context)
    {
        if (_feed is null) throw new Status(StatusCode.Unimplemented, "actorquorum: this kind of node has no overview").ToException();
        await foreach (var overview in _feed.ReadAsync(context.CancellationToken))
        {
            // Authentication can be enabled while the stream is open.
            access.CheckUser(access.GetCaller(context));
            await responseStream.WriteAsync(overview);
        }
    }
}
