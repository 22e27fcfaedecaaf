using System.Diagnostics;
using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;

namespace ActorQuorum.Server;

/// <summary>
/// Shuts down an <see cref="EtcdServer"/> gracefully, in an order that lets clients move to another member without a failed write.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Ignore new connection attempts, accept those already in the listen backlog, and stop listening.</item>
/// <item>Ask clients to close their connections.</item>
/// <item>Cancel streams and blocking calls, and wait for the other calls to finish.</item>
/// <item>In <see cref="StopAsync"/>, abort the remaining connections, and close the monitoring addresses last.</item>
/// </list>
/// </remarks>
internal sealed class ServerShutdown(IQuorumNode node, PortListener clients, PortListener monitoring, EtcdApi api)
{
    private static readonly TimeSpan s_backlogTimeout = TimeSpan.FromMilliseconds(200);

    // HTTP/1 has no way to announce that an idle connection will close, so an active client gets this long to send one more request, whose
    // response closes the connection.
    private static readonly TimeSpan s_lastRequestTime = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource _abort = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private Task? _closing;
    private Task? _stopping;

    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        var wait = new DrainWait(node, CallDrain.Timeout, TimeProvider.System, cancellationToken);
        api.Calls.Begin();

        // Wait until the listen backlog is empty, but for at least one polling period, so that TCP handshakes in progress can complete.
        clients.Sockets.IgnoreNewConnections();
        var startedAt = Stopwatch.GetTimestamp();
        await wait.UntilAsync(() => Stopwatch.GetElapsedTime(startedAt) is var elapsed
            && (elapsed > s_backlogTimeout || (elapsed > DrainWait.Period && !clients.Sockets.HasBacklog)));
        await clients.Port.StopAcceptingAsync();
        api.Calls.CloseConnections();

        startedAt = Stopwatch.GetTimestamp();
        await wait.UntilAsync(() => (clients.Port.Connections == 0 && Stopwatch.GetElapsedTime(startedAt) > DrainWait.Period)
            || Stopwatch.GetElapsedTime(startedAt) > s_lastRequestTime);
        var closing = CloseAsync();
        await wait.UntilAsync(() => closing.IsCompleted);
    }

    public Task StopAsync()
    {
        lock (_gate) return _stopping ??= Task.Run(StopCoreAsync);
    }

    private async Task StopCoreAsync()
    {
        var closing = CloseAsync();
        await closing.EndsWithinAsync(CallDrain.SendTime);
        _abort.SetResult();
        await closing;

        // The monitoring addresses stay open until now, so that a liveness probe does not fail during the drain.
        await monitoring.CloseAsync(new(canceled: true));
        monitoring.Dispose();
        clients.Dispose();
        api.Dispose();
    }

    private Task CloseAsync()
    {
        lock (_gate) return _closing ??= Task.Run(CloseCoreAsync);
    }

    private async Task CloseCoreAsync()
    {
        using var abort = new CancellationTokenSource();
        var closed = clients.CloseAsync(abort.Token);
        api.Calls.EndLongCalls();
        if (await Task.WhenAny(closed, _abort.Task) != closed) await abort.CancelAsync();
        await closed;
    }
}
