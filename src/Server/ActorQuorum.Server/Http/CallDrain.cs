using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Node;
using ActorQuorum.Server.Errors;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Tracks the calls in progress, so that the server can shut down gracefully. Short calls are allowed to finish. Long calls, such as
/// watches and lock waits, are canceled with a status that makes clients retry on another member.
/// </summary>
internal sealed class CallDrain : IDisposable
{
    /// <summary>How long short calls may continue after the shutdown has begun.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>How long clients get to read the last responses before their connections are aborted.</summary>
    public static readonly TimeSpan SendTime = TimeSpan.FromMilliseconds(300);

    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _shutdownBegun = new();
    private readonly CancellationTokenSource _longCallsEnd = new();
    private readonly StreamLimitGuard _streams;
    private volatile bool _closesConnections;
    private int _shortCalls;

    public CallDrain(StreamLimitGuard streams)
    {
        _streams = streams;
        LongCallsEnd = _longCallsEnd.Token;
        BegunToken = _shutdownBegun.Token;
    }

    /// <summary>Canceled when the shutdown begins.</summary>
    public CancellationToken BegunToken { get; }

    /// <summary>Completes when the node begins to stop, and is therefore no longer ready.</summary>
    public Task Begun => _begun.Task;

    public CancellationToken LongCallsEnd { get; }

    public bool IsEndingLongCalls => LongCallsEnd.IsCancellationRequested;

    public void Begin()
    {
        if (_begun.TrySetResult()) _shutdownBegun.Cancel();
    }

    /// <summary>From now on, each call asks its client to close the connection afterwards.</summary>
    public void CloseConnections() => _closesConnections = true;

    public void EndLongCalls()
    {
        Begin();
        _longCallsEnd.Cancel();
    }

    /// <summary>Waits until no short call has run for <see cref="SendTime"/>, or until <paramref name="closed"/> completes.</summary>
    /// <returns>False if <paramref name="wait"/> ended first.</returns>
    public Task<bool> WaitAsync(DrainWait wait, Task closed)
    {
        var busyAt = Stopwatch.GetTimestamp();
        return wait.UntilAsync(() =>
        {
            if (Volatile.Read(ref _shortCalls) > 0) busyAt = Stopwatch.GetTimestamp();
            return closed.IsCompleted || Stopwatch.GetElapsedTime(busyAt) > SendTime;
        });
    }

    /// <summary>Counts a short call as running. Call <see cref="EndShortCall"/> when its response is complete.</summary>
    public void BeginShortCall(HttpContext context)
    {
        if (_closesConnections) context.Connection.RequestClose();
        Interlocked.Increment(ref _shortCalls);
    }

    public void EndShortCall() => Interlocked.Decrement(ref _shortCalls);

    /// <summary>Runs a long gRPC call, and cancels it with the status "server stopped" when <see cref="EndLongCalls"/> is called.</summary>
    public async Task RunLongGrpcCallAsync(HttpContext context, bool isStream, Func<Task> call)
    {
        var aborted = context.RequestAborted;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(aborted, LongCallsEnd);
        context.RequestAborted = cancellation.Token;
        try
        {
            await _streams.RunAsync(context, call);
        }
        finally
        {
            context.RequestAborted = aborted;
        }

        if (IsEndingLongCalls && !aborted.IsCancellationRequested) ReportStop(context, isStream);
    }

    /// <summary>
    /// Runs a long JSON call, and aborts its connection at shutdown, because gateway clients expect a broken connection from a member that
    /// has stopped.
    /// </summary>
    public async Task RunLongJsonCallAsync(HttpContext context, Func<Task> call)
    {
        // A keep-alive is a stream too, but a holder needs it as much as its Unlock.
        var isKeepAlive = context.Request.Path.Value!.EndsWith("/keepalive", StringComparison.Ordinal);
        if (!isKeepAlive && _streams.LacksConnectionFor(context.Request))
        {
            context.Response.Headers.Connection = "close";
            await HttpReply.Failure(ErrorTable.TooManyRequests).SendAsync(context);
            return;
        }

        using var registration = LongCallsEnd.UnsafeRegister(static context => ((HttpContext)context!).Abort(), context);
        await _streams.RunAsync(context, call);
    }

    public void Dispose()
    {
        Begin();
        _shutdownBegun.Dispose();
        _longCallsEnd.Dispose();
    }

    /// <summary>
    /// Replaces the CANCELLED status with the "server stopped" error, because etcd's clients do not resume a watch after CANCELLED.
    /// </summary>
    private static void ReportStop(HttpContext context, bool isStream)
    {
        var response = context.Response;
        var headers = response.HasStarted ? context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers : response.Headers;
        if (headers is null or { IsReadOnly: true }) return;

        // Replace the status only if it is missing, is CANCELLED, or is OK on a stream, which the shutdown may have cut short. A unary call
        // that has succeeded keeps its result, such as an acquired lock.
        var code = headers["grpc-status"];
        if (code.Count > 0 && code != Format(StatusCode.Cancelled) && !(isStream && code == Format(StatusCode.OK))) return;
        var stopped = ErrorTable.ToStatus(QuorumError.Stopped);
        if (!response.HasStarted) response.ContentType = "application/grpc";
        (headers["grpc-status"], headers["grpc-message"]) = (Format(stopped.StatusCode), stopped.Detail);
    }

    private static string Format(StatusCode code) => ((int)code).ToString(CultureInfo.InvariantCulture);
}
