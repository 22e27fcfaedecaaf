using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Admission control in front of Grpc.AspNetCore, for every gRPC call that does not take a fast path. It enforces the require-leader
/// header, the size and memory limits and the deadline, waits for a starting node, invokes the service, and records the call's metrics.
/// </summary>
internal sealed class GrpcMiddleware(
    NodeServices node, RequestLimits limits, MemoryBudget budget, ServerInstruments instruments, TimeProvider time)
{
    public const string ContentType = "application/grpc";
    private const string StatusHeader = "grpc-status";

    private const string MessageHeader = "grpc-message";

    /// <summary>The status that Grpc.AspNetCore sends after an exception.</summary>
    private const string Unknown = "2";

    public static bool IsGrpc(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol) && request.ContentType?.StartsWith(ContentType, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Sends a gRPC Trailers-Only response: the status is in the headers, and there is no body.</summary>
    public static void Reject(HttpResponse response, Status status, Metadata? trailers = null)
    {
        response.ContentType = ContentType;
        response.Headers[StatusHeader] = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers[MessageHeader] = Escape(status.Detail);
        foreach (var trailer in trailers ?? Metadata.Empty)
            response.Headers[trailer.Key] = trailer.IsBinary ? Convert.ToBase64String(trailer.ValueBytes) : trailer.Value;
    }

    public void RejectUnknownMethod(HttpContext context, bool isServiceKnown)
    {
        Reject(context.Response, new(StatusCode.Unimplemented, isServiceKnown ? "Method is unimplemented." : "Service is unimplemented."));
        instruments.RecordCall(ServerInstruments.Grpc, method: null, StatusCode.Unimplemented, Stopwatch.GetTimestamp());
    }

    public Task InvokeAsync(HttpContext context, GrpcRoute route)
    {
        instruments.RecordStart(route.Metrics);
        return ContinueAsync(context, route, Stopwatch.GetTimestamp());
    }

    /// <summary>Handles a call whose start has already been recorded in the metrics, such as one that a fast path has declined.</summary>
    public async Task ContinueAsync(HttpContext context, GrpcRoute route, long startedAt)
    {
        var call = HttpCall.Of(context);
        var isUnary = route.Method.Type == MethodType.Unary;
        MemoryReservation? stream = null;
        ResetTolerantReader? reset = null;
        var reservedBytes = 0;
        var code = StatusCode.Internal;
        var timeBefore = Stopwatch.GetElapsedTime(startedAt);
        var admittedFrom = time.GetTimestamp();
        try
        {
            // Each of the following checks can replace this OK status with the error that rejects the call.
            var rejection = Status.DefaultSuccess;
            var isStarting = node.Startup.IsStarting;
            if (!isStarting && node.Leader.ShouldReject(call))
            {
                rejection = ErrorTable.NoLeader;
            }
            else if (isUnary)
            {
                (reservedBytes, rejection) = await limits.AdmitAsync(context.Request.BodyReader, context, context.RequestAborted);
                if (rejection.StatusCode == StatusCode.OK && RequestLimits.IsGzip(context))
                {
                    (var decompressedBytes, rejection) = await limits.AdmitDecompressedAsync(
                        context.Request.BodyReader, context.RequestAborted);
                    reservedBytes += decompressedBytes;
                }
            }
            else
            {
                stream = node.Streams.TryOpen(call) ?? (route.IsKeepAlive ? TryOpenSpare(call) : null);
                rejection = stream is null ? ErrorTable.TooManyRequests : Status.DefaultSuccess;
            }

            // etcd's Go client gives up after "too many requests" on a stream or a login, so send an error that it retries.
            if ((!isUnary || route.IsLogin) && rejection.Equals(ErrorTable.TooManyRequests)) rejection = ErrorTable.TryAgain(rejection);
            if (isStarting && rejection.StatusCode == StatusCode.OK) rejection = await node.Handler.WaitForStartAsync(call, route.Method);
            var elapsed = timeBefore + time.GetElapsedTime(admittedFrom);
            if (rejection.StatusCode == StatusCode.OK && !GrpcTimeout.TryReduce(context.Request.Headers, elapsed))
                rejection = ErrorTable.DeadlineExceeded;
            if (rejection.StatusCode != StatusCode.OK)
            {
                Reject(context.Response, rejection);
            }
            else if (isUnary)
            {
                await route.HandleAsync(context);

                // For a large response, the service has written only the start of the message. Send the remainder.
                if (call.LargeResponse is { } rest) await node.Clients.WriteAsync(call, rest);
            }
            else
            {
                // etcd's client resets a lease keep-alive stream after one renewal, so treat a reset as a normal end.
                if (route.IsKeepAlive) reset = ResetTolerantReader.Install(context);

                // If the client requires a leader, cancel the stream when this node loses its leader.
                await using var supervision = node.Leader.Supervise(call);
                await route.HandleAsync(context);
            }

            // Grpc.AspNetCore reports UNKNOWN if it cannot parse the request, in which case the handler never starts and nothing has been
            // sent. Replace that status with a specific error.
            if (!call.HasBegun && !context.Response.HasStarted && context.Response.Headers[StatusHeader] == Unknown)
            {
                // Parsing also fails if the client resets the stream, in which case this read throws.
                var body = context.Request.BodyReader;
                if (body.TryRead(out var read)) body.AdvanceTo(read.Buffer.Start);
                Reject(context.Response, ErrorTable.InvalidMessage);
            }

            code = reset is { WasReset: true } ? StatusCode.Cancelled : GetStatusCode(context);
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            code = StatusCode.Cancelled;
            if (!context.Response.HasStarted) Reject(context.Response, ErrorTable.Cancelled);
        }
        finally
        {
            budget.Return(reservedBytes);
            stream?.Dispose();
            instruments.RecordCall(ServerInstruments.Grpc, route.Method.FullName, code, startedAt, !isUnary);
            if (isUnary) node.SlowRequests.OnEnd(route.Method.FullName, call, code, startedAt);
        }
    }

    /// <summary>gRPC allows only printable ASCII in a message. Other bytes, and the percent sign, are percent-encoded.</summary>
    private static string Escape(string message)
    {
        var escaped = new StringBuilder(message.Length);
        foreach (var next in Encoding.UTF8.GetBytes(message))
        {
            if (next is >= (byte)' ' and <= (byte)'~' and not (byte)'%') escaped.Append((char)next);
            else escaped.Append(CultureInfo.InvariantCulture, $"%{next:X2}");
        }

        return escaped.ToString();
    }

    private static StatusCode GetStatusCode(HttpContext context)
    {
        var trailers = context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;
        if (trailers is null || !trailers.TryGetValue(StatusHeader, out var status)) status = context.Response.Headers[StatusHeader];
        var code = int.TryParse(status, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? (StatusCode)number
            : StatusCode.Unknown;
        return code == StatusCode.Unknown && context.RequestAborted.IsCancellationRequested ? StatusCode.Cancelled : code;
    }

    /// <summary>Opens a keep-alive stream with spare memory, so that watches which have used up the streams' share end no lease.</summary>
    private MemoryReservation? TryOpenSpare(HttpCall call)
    {
        var spare = node.Streams.Spare;
        if (node.Access.NeedsLogin(call) || !spare.TryReserve(MemoryBudget.StreamBytes)) return null;
        return call.Memory = new(spare, MemoryBudget.StreamBytes);
    }
}
