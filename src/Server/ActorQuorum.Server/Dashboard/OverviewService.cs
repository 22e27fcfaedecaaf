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
internal sealed class OverviewService : Overview.OverviewBase, IDisposable
{
    private readonly CallAccess _access;
    private readonly ClusterHistory _history;
    private readonly OverviewFeed? _feed;
    private readonly HistoryRecorder? _recorder;

    public OverviewService(IQuorumNode node, CallAccess access, TimeProvider time, bool isEmbedded)
    {
        (_access, _history) = (access, new(time));
        if (IServedNode.Of(node) is not { } servedNode) return;
        _feed = new(node, servedNode, _history, isEmbedded, time);
        _recorder = new(node, servedNode, _history, time);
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

    public void Dispose() => _recorder?.Dispose();
}
