using System.Diagnostics;
using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Calls;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Audit;

/// <summary>
/// Logs slow and very large unary requests, with their caller, their keys and the time spent in each stage (docs/reference/logging.md,
/// "Slow requests").
/// </summary>
internal sealed class SlowRequestLogger(ILogger log, ServerOptions options, TimeProvider time) : IDisposable
{
    private const int MaxKindsPerMinute = 20;

    private readonly TimeSpan _slowTime = options.SlowRequestTime ?? TimeSpan.MaxValue;
    private readonly long _largeBytes = options.LargeRequestBytes ?? long.MaxValue;
    private readonly LogFloodLimiter _limiter = new(time, MaxKindsPerMinute, log, LogLevel.Information);

    /// <summary>Whether a unary method blocks by design, such as a lock wait, so that a long duration is normal.</summary>
    public static bool IsBlockingCall(string method) => method is "/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign";

    /// <summary>Call this when a unary call has ended.</summary>
    /// <param name="method">The path of the method.</param>
    /// <param name="call">The call.</param>
    /// <param name="code">Its result.</param>
    /// <param name="startedAt">The <see cref="Stopwatch"/> timestamp at which its headers arrived.</param>
    public void OnEnd(string method, ClientCall call, StatusCode code, long startedAt)
    {
        var (trace, endedAt) = (call.Trace, Stopwatch.GetTimestamp());
        var total = Stopwatch.GetElapsedTime(startedAt, endedAt);
        if (!ShouldLog(total, Math.Max(trace.RequestBytes, trace.ResponseBytes)) || IsBlockingCall(method)) return;
        var receivedAt = trace.ReceivedAt == 0 ? endedAt : trace.ReceivedAt;
        var respondedAt = trace.RespondedAt == 0 ? endedAt : trace.RespondedAt;
        Write(new(method, trace.Keys ?? LogText.DescribeKeys(trace.Command), trace.User, call.Client, code, total)
        {
            RequestBytes = trace.RequestBytes,
            ResponseBytes = trace.ResponseBytes,
            Receiving = Stopwatch.GetElapsedTime(startedAt, receivedAt),
            Queued = trace.QueueTime,
            Reading = trace.RunTime,
            Sending = Stopwatch.GetElapsedTime(respondedAt, endedAt),
        });
    }

    public bool ShouldLog(TimeSpan total, int sizeBytes) =>
        (total >= _slowTime || sizeBytes >= _largeBytes) && log.IsEnabled(LogLevel.Information);

    public void Write(SlowRequest request)
    {
        var (method, user) = (LogText.OfMethod(request.Method), LogText.Escape(request.User));
        if (!_limiter.ShouldLog($"{method} {request.Keys} (user \"{user}\", from {LogText.HostOf(request.Client)})")) return;
        var inCluster = request.Total - request.Receiving - request.Queued - request.Reading - request.Sending;
        log.LogInformation(
            "{Method} {Keys} took {TotalMs} ms: receiving {ReceivingMs}, cluster {ClusterMs}, queue {QueueMs}, reading {ReadingMs}, "
            + "sending {SendingMs}. {RequestBytes} bytes in, {AnswerBytes} out, {Code} (user \"{User:l}\", from {Client})",
            method, request.Keys is "" ? "call" : request.Keys, Round(request.Total), Round(request.Receiving), Round(inCluster),
            Round(request.Queued), Round(request.Reading), Round(
                request.Sending), request.RequestBytes, request.ResponseBytes, request.Code,
            user, LogText.Of(request.Client));
    }

    public void Dispose() => _limiter.Dispose();

    private static long Round(TimeSpan time) => Math.Max(0, (long)Math.Round(time.TotalMilliseconds));
}

/// <summary>
/// One entry of the <see cref="SlowRequestLogger"/>. Time that is not attributed to a stage is reported as time spent in the cluster.
/// </summary>
internal sealed record SlowRequest(string Method, string Keys, string? User, IPEndPoint? Client, StatusCode Code, TimeSpan Total)
{
    public int RequestBytes { get; init; }

    public int ResponseBytes { get; init; }

    public TimeSpan Receiving { get; init; }

    public TimeSpan Queued { get; init; }

    public TimeSpan Reading { get; init; }

    public TimeSpan Sending { get; init; }
}
