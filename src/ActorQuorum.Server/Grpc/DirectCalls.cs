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
/// Serves the ordinary calls of the KV service without Grpc.AspNetCore. A call is ordinary if its message is small and arrives in one
/// piece, and if the node has started and has memory for it. Any other call goes to <paramref name="general"/> with its body unread.
/// Clients and metrics must not be able to tell the two paths apart.
/// </summary>
internal sealed class DirectCalls(
    NodeServices node, GrpcMiddleware general, CallDrain drain, AdminAddress? admin, MemoryBudget budget, ServerInstruments instruments)
{
    private const int PrefixBytes = RequestLimits.FrameHeaderBytes;

    private static readonly StoreAnswer s_bare = new(default, default, 0);

    public async Task HandleAsync(HttpContext context, GrpcRoute route)
    {
        var (startedAt, body, aborted) = (Stopwatch.GetTimestamp(), context.Request.BodyReader, context.RequestAborted);
        var (isDirect, takenBytes, code) = (true, 0, StatusCode.Internal);
        var call = HttpCall.Of(context);
        CancellationTokenSource? deadline = null;
        drain.BeginShortCall(context);
        instruments.RecordStart(route.Tally);
        try
        {
            var isComplete = false;
            if (!IsOrdinary(call, out var timeout)
                || TryTake(body, await body.ReadAsync(aborted), ref takenBytes, out isComplete) is not { } message)
            {
                isDirect = false;
                await general.ContinueAsync(context, route, startedAt);
                return;
            }

            if (timeout > TimeSpan.Zero)
            {
                deadline = CancellationTokenSource.CreateLinkedTokenSource(aborted);
                deadline.CancelAfter(GetTimeLeft(timeout, startedAt));
            }

            var cancellationToken = deadline?.Token ?? aborted;
            call.Begin(route.Method.FullName, DateTime.MaxValue, cancellationToken);
            if (!isComplete) ExpectEnd(body, await body.ReadAsync(cancellationToken));

            // On a busy machine, the timer can be late.
            if (deadline is not null) GetTimeLeft(timeout, startedAt);
            route.Tally.RecordReceived(RequestBuffer.GetMessage(message).Length);

            call.Trace.OnReceived();
            var request = node.Keys.Prepare(route.StoreKind!.Value, message, call);
            var sending = node.Keys.SendAsync(request, cancellationToken);

            // The node does not interrupt a query that is running.
            var result = await (deadline is null || request.Read is null ? sending : new(sending.AsTask().WaitAsync(cancellationToken)));

            // The answer to most writes is only a header.
            var isBare = result is { IsSuccess: true, Payload.IsEmpty: true };
            var answer = isBare ? s_bare : await node.Keys.AnswerAsync(request, result, call, cancellationToken);
            call.Trace.OnAnswered();

            // Kestrel would buffer and copy what is written before the start.
            context.Response.ContentType = GrpcMiddleware.ContentType;
            await context.Response.StartAsync(CancellationToken.None);
            route.Tally.RecordSent(Write(isBare ? node.Keys.CreateHeader(result) : answer.Header, answer, context));
            var rest = answer.Payload[answer.WrittenBytes..];

            // The result of a write can be kept for a retry.
            if (!rest.IsEmpty && await node.Clients.WriteAsync(call, rest) && request.Read is not null) AnswerBuffer.Return(answer.Payload);
            code = StatusCode.OK;
        }
        catch (Exception error) when (isDirect && error.IsClientDisconnect(context))
        {
            code = StatusCode.Cancelled;
            if (!context.Response.HasStarted) GrpcMiddleware.Refuse(context.Response, ErrorTable.Cancelled);
        }
        catch (Exception error) when (isDirect && !context.Response.HasStarted)
        {
            var refusal = node.Handler.Refuse(error, request: null, call);
            GrpcMiddleware.Refuse(context.Response, refusal.Status, refusal.Trailers);
            code = refusal.StatusCode;
        }
        finally
        {
            deadline?.Dispose();
            budget.Return(takenBytes);
            if (isDirect) instruments.RecordCall(ServerInstruments.Grpc, route.Method.FullName, code, startedAt);
            if (isDirect) node.SlowRequests.OnEnd(route.Method.FullName, call, code, startedAt);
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

    /// <summary>Writes the message, or the start of a long one, and sets the status. Returns the size of the whole message.</summary>
    private static int Write(in AnswerHeader header, StoreAnswer answer, HttpContext context)
    {
        var (writer, headerBytes) = (context.Response.BodyWriter, header.FieldSize);
        var start = writer.GetSpan(PrefixBytes + headerBytes);
        start[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(start[1..], headerBytes + answer.Payload.Length);
        header.WriteField(start.Slice(PrefixBytes, headerBytes));
        writer.Advance(PrefixBytes + headerBytes);
        if (answer.WrittenBytes > 0) writer.Write(answer.Payload.Span[..answer.WrittenBytes]);
        ((IHttpResponseTrailersFeature)context.Features[typeof(IHttpResponseTrailersFeature)]!).Trailers.GrpcStatus = "0";
        return headerBytes + answer.Payload.Length;
    }

    /// <summary>A host that traces its requests has an activity, to which Grpc.AspNetCore adds its tags.</summary>
    public bool IsOrdinary(HttpCall call, out TimeSpan timeout)
    {
        timeout = default;
        var headers = call.Http.Request.Headers;
        return headers.ContentType == GrpcMiddleware.ContentType && Activity.Current is null
            && (headers.GrpcTimeout.Count == 0 || (GrpcTimeout.TryParse(headers.GrpcTimeout!, out timeout) && timeout > TimeSpan.Zero))
            && !node.Startup.IsStarting && node.Startup.Progress is null && !node.Leader.ShouldReject(call) && !node.Withdrawal.IsClosed
            && !node.Access.Cluster.ShouldReject(call) && admin?.IsUsedBy(call.Http.Connection) != true;
    }

    /// <summary>Consumes the bytes if they are exactly one small, uncompressed message, for which the budget has room.</summary>
    private byte[]? TryTake(PipeReader body, in ReadResult read, ref int takenBytes, out bool isComplete)
    {
        isComplete = read.IsCompleted;
        var bytes = read.Buffer;
        var length = bytes.Length - PrefixBytes;
        if (length > MemoryBudget.SmallBytes || bytes.FirstSpan is not [0, _, _, _, _, ..] first
            || BinaryPrimitives.ReadInt32BigEndian(first[1..]) != length || !budget.TryTakeRequest(length + MemoryBudget.CallBytes))
        {
            body.AdvanceTo(bytes.Start);
            return null;
        }

        takenBytes = (int)length + MemoryBudget.CallBytes;
        var message = RequestBuffer.Create(bytes.Slice(PrefixBytes));
        body.AdvanceTo(bytes.End);
        return message;
    }
}
