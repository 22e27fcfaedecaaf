using ActorQuorum.Node;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// The gRPC service that streams live cluster overviews, and optionally the chart history, to the web dashboard. It is not part of etcd's
/// API.
/// </summary>
internal sealed class OverviewService : Overview.OverviewBase
{
    private readonly CallAccess _access;
    private readonly ClusterHistory _history;
    private readonly OverviewFeed? _feed;

    public OverviewService(IQuorumNode node, CallAccess access, TimeProvider time, bool isEmbedded, CancellationToken stopping)
    {
        (_access, _history) = (access, new(time));
        if (IServedNode.Of(node) is not { } servedNode) return;
        _feed = new(node, servedNode, _history, isEmbedded, time);

        // Do not capture the execution context, because the server may be created during a request, whose context would then stay alive.
        using (ExecutionContext.SuppressFlow())
            _ = Task.Run(() => HistoryRecorder.RunAsync(node, servedNode, _history, time, stopping), stopping);
    }

    public override async Task Watch(
        OverviewRequest request, IServerStreamWriter<ClusterOverview> responseStream, ServerCallContext context)
    {
        if (_feed is null) throw ErrorTable.Unsupported("has no overview");
        var sentUntilMs = -1L;
        await foreach (var shared in _feed.ReadAsync(context.CancellationToken))
        {
            // Authentication can be enabled while the stream is open.
            _access.CheckUser(_access.GetCaller(context));
            var overview = shared;
            if (request.History && _history.ReadAfter(sentUntilMs) is [.., var last] samples)
                (overview, sentUntilMs) = (new(shared) { History = { samples } }, last.AtMs);
            await responseStream.WriteAsync(overview);
        }
    }
}
