using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// A fast path for unary calls of the KV service, which reads and writes gRPC frames itself to avoid the overhead of Grpc.AspNetCore.
/// Clients and metrics must not be able to tell the two paths apart.
/// </summary>
/// <remarks>
/// A call is eligible if its message is small, uncompressed and arrives in one read, and if the node is serving normally and has memory for
/// it. Any other call is passed to <paramref name="standardPath"/> with its body unread.
/// </remarks>
internal sealed class KeyValueFastPath(
    NodeServices node, GrpcMiddleware standardPath, CallDrain drain, AdminAddress? admin, MemoryBudget budget,
    ServerInstruments instruments)
{
    private const int PrefixBytes = RequestLimits.FrameHeaderBytes;

    /// <summary>Stands for a response with an empty payload, and saves an allocation.</summary>
    private static readonly StoreResponse s_headerOnly = new(default, default, 0);

    public async Task HandleAsync(HttpContext context, GrpcRoute route)
    {
        var (startedAt, body, aborted) = (Stopwatch.GetTimestamp(), context.Request.BodyReader, context.RequestAborted);
        var (usesFastPath, reservedBytes, code) = (true, 0, StatusCode.Internal);
        var call = HttpCall.Of(context);
        CancellationTokenSource? deadline = null;
        drain.BeginShortCall(context);
        instruments.RecordStart(route.Metrics);
        try
        {
            var isComplete = false;
            if (!IsEligible(call, out var timeout)
                || TryReadMessage(body, await body.ReadAsync(aborted), ref reservedBytes, out isComplete) is not { } message)
            {
                usesFastPath = false;
                await standardPath.ContinueAsync(context, route, startedAt);
                return;
            }

            var expiresAt = DateTime.MaxValue;
            if (timeout > TimeSpan.Zero)
            {
                var timeLeft = GetTimeLeft(timeout, startedAt);
                expiresAt = DateTime.UtcNow + timeLeft;
                deadline = CancellationTokenSource.CreateLinkedTokenSource(aborted);
                deadline.CancelAfter(timeLeft);
            }

            var cancellationToken = deadline?.Token ?? aborted;
            call.Begin(route.Method.FullName, expiresAt, cancellationToken);
            if (!isComplete) ExpectEnd(body, await body.ReadAsync(cancellationToken));

            // GetTimeLeft throws if the deadline has passed. Check it here, because the cancellation timer can fire late on a busy machine.
            if (deadline is not null) GetTimeLeft(timeout, startedAt);
            route.Metrics.RecordReceived(RequestBuffer.GetMessage(message).Length);

            call.Trace.OnReceived();
            var request = node.Keys.Prepare(route.StoreKind!.Value, message, call);
            var sending = node.Keys.SendAsync(request, cancellationToken);

            // The node does not cancel a running query, so stop waiting at the deadline if this is a read (request.Read is null for a
            // write).
            var result = await (deadline is null || request.Read is null ? sending : new(sending.AsTask().WaitAsync(cancellationToken)));

            // The response to most writes consists only of a header.
            var isHeaderOnly = result is { IsSuccess: true, Payload.IsEmpty: true };
            var response = isHeaderOnly ? s_headerOnly : await node.Keys.CreateResponseAsync(request, result, call, cancellationToken);
            call.Trace.OnResponded();

            // Start the response first, because Kestrel buffers and copies whatever is written before that.
            context.Response.ContentType = GrpcMiddleware.ContentType;
            await context.Response.StartAsync(CancellationToken.None);
            route.Metrics.RecordSent(Write(isHeaderOnly ? node.Keys.CreateHeader(result) : response.Header, response, context));
            var rest = response.Payload[response.WrittenBytes..];

            // Send the remainder of a large response. Then return its buffer to the pool, but only for a read, because the node may keep a
            // write's result in order to answer a retry.
            if (!rest.IsEmpty && await node.Clients.WriteAsync(call, rest) && request.Read is not null)
                PooledResponseBuffer.Return(response.Payload);
            code = StatusCode.OK;
        }
        catch (Exception error) when (usesFastPath && error.IsClientDisconnect(context))
        {
            code = StatusCode.Cancelled;
            if (!context.Response.HasStarted) GrpcMiddleware.Reject(context.Response, ErrorTable.Cancelled);
        }
        catch (Exception error) when (usesFastPath && !context.Response.HasStarted)
        {
            var rejection = node.Handler.Reject(error, request: null, call);
            GrpcMiddleware.Reject(context.Response, rejection.Status, rejection.Trailers);
            code = rejection.StatusCode;
        }
        finally
        {
            deadline?.Dispose();
            budget.Return(reservedBytes);
            if (usesFastPath) instruments.RecordCall(ServerInstruments.Grpc, route.Method.FullName, code, startedAt);
            if (usesFastPath) node.SlowRequests.OnEnd(route.Method.FullName, call, code, startedAt);
            drain.EndShortCall();
        }
    }

    /// <exception cref="RpcException">The deadline has passed.</exception>
    private static TimeSpan GetTimeLeft(TimeSpan timeout, long startedAt) =>
        timeout - Stopwatch.GetElapsedTime(startedAt) is { Ticks: > 0 } left ? left : throw ErrorTable.DeadlineExceeded.ToException();

    private static void ExpectEnd(PipeReader body, in ReadResult read)
    {
        var isEmpty = read.Buffer.IsEmpty;
        body.AdvanceTo(read.Buffer.End);
        if (!isEmpty) throw RequestLimits.TrailingData.ToException();
    }

    /// <summary>
    /// Writes the response message, or only the start of a large one, and sets the OK status. Returns the size of the whole message.
    /// </summary>
    private static int Write(in ResponseHeaderValue header, StoreResponse response, HttpContext context)
    {
        var (writer, headerBytes) = (context.Response.BodyWriter, header.FieldSize);
        var start = writer.GetSpan(PrefixBytes + headerBytes);
        start[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(start[1..], headerBytes + response.Payload.Length);
        header.WriteField(start.Slice(PrefixBytes, headerBytes));
        writer.Advance(PrefixBytes + headerBytes);
        if (response.WrittenBytes > 0) writer.Write(response.Payload.Span[..response.WrittenBytes]);
        ((IHttpResponseTrailersFeature)context.Features[typeof(IHttpResponseTrailersFeature)]!).Trailers.GrpcStatus = "0";
        return headerBytes + response.Payload.Length;
    }

    /// <summary>
    /// Whether a call may use the fast path. It must be plain gRPC with a valid timeout or none, and must not be traced, because
    /// Grpc.AspNetCore adds tags to the trace. The standard path must also have no reason to delay or reject it: a starting or drained
    /// (unhealthy) node, a missing leader that the client requires, a call meant for another cluster, or arrival at the admin address.
    /// </summary>
    public bool IsEligible(HttpCall call, out TimeSpan timeout)
    {
        timeout = default;
        var headers = call.Http.Request.Headers;
        return headers.ContentType == GrpcMiddleware.ContentType && Activity.Current is null
            && (headers.GrpcTimeout.Count == 0 || (GrpcTimeout.TryParse(headers.GrpcTimeout!, out timeout) && timeout > TimeSpan.Zero))
            && !node.Startup.IsStarting && !node.Leader.ShouldReject(call) && !node.DrainGate.IsClosedTo(call)
            && !node.Access.Cluster.ShouldReject(call) && admin?.IsUsedBy(call.Http.Connection) != true;
    }

    /// <summary>
    /// Consumes and returns the message if the bytes are exactly one small, uncompressed message and its memory can be reserved. Otherwise
    /// returns null.
    /// </summary>
    private byte[]? TryReadMessage(PipeReader body, in ReadResult read, ref int reservedBytes, out bool isComplete)
    {
        isComplete = read.IsCompleted;
        var bytes = read.Buffer;
        var length = bytes.Length - PrefixBytes;

        // A gRPC frame begins with a compression flag and a four-byte length.
        if (length > MemoryBudget.SmallBytes || bytes.FirstSpan is not [0, _, _, _, _, ..] first
            || BinaryPrimitives.ReadInt32BigEndian(first[1..]) != length || !budget.TryReserveRequest(length + MemoryBudget.CallBytes))
        {
            body.AdvanceTo(bytes.Start);
            return null;
        }

        reservedBytes = (int)length + MemoryBudget.CallBytes;
        var message = RequestBuffer.Create(bytes.Slice(PrefixBytes));
        body.AdvanceTo(bytes.End);
        return message;
    }
}
