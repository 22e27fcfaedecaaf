using System.Diagnostics;
using ActorQuorum.Node;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server;

/// <summary>Stops an <see cref="EtcdServer"/> in an order that lets clients move to another member without a failed write.</summary>
internal sealed class ServerShutdown(IQuorumNode node, KestrelServer kestrel, ListenSockets sockets, SharedPort port, EtcdApi api)
{
    private static readonly TimeSpan s_backlogTimeout = TimeSpan.FromMilliseconds(200);

    // HTTP/1 cannot announce the end of an idle connection. So a busy client gets this time to send one more request, whose response
    // closes the connection.
    private static readonly TimeSpan s_lastRequestTime = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource _abort = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private Task? _closing;
    private Task? _stopping;

    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        var wait = new DrainWait(node, CallDrain.Timeout, cancellationToken);
        api.Calls.Begin();

        var startedAt = Stopwatch.GetTimestamp();
        await wait.UntilAsync(() => !sockets.HasBacklog || Stopwatch.GetElapsedTime(startedAt) > s_backlogTimeout);
        await port.StopAcceptingAsync();
        api.Calls.CloseConnections();

        startedAt = Stopwatch.GetTimestamp();
        await wait.UntilAsync(() => (port.Connections == 0 && Stopwatch.GetElapsedTime(startedAt) > DrainWait.Period)
            || Stopwatch.GetElapsedTime(startedAt) > s_lastRequestTime);
        var closing = CloseAsync();
        await api.Calls.WaitAsync(wait, closing);
    }

    public Task StopAsync()
    {
        lock (_gate) return _stopping ??= Task.Run(StopCoreAsync);
    }

    private async Task StopCoreAsync()
    {
        var closing = CloseAsync();
        await Task.WhenAny(closing, Task.Delay(api.Calls.IsDrained ? TimeSpan.Zero : CallDrain.SendTime));
        _abort.SetResult();
        await closing;
        kestrel.Dispose();
        port.Dispose();
        api.Dispose();
    }

    /// <summary>Closes each connection when its calls have ended. HTTP/2 clients get a GOAWAY frame first.</summary>
    private Task CloseAsync()
    {
        lock (_gate) return _closing ??= Task.Run(CloseCoreAsync);
    }

    private async Task CloseCoreAsync()
    {
        using var abort = new CancellationTokenSource();
        var closed = kestrel.StopAsync(abort.Token);
        api.Calls.EndLongCalls();
        if (await Task.WhenAny(closed, _abort.Task) != closed) await abort.CancelAsync();
        try
        {
            await closed;
        }
        catch (OperationCanceledException)
        {
            // Kestrel has closed the remaining connections.
        }
    }
}
