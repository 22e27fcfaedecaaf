using System.Diagnostics;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Serves etcd's API as JSON over HTTP, like etcd's grpc-gateway. It maps the path of a POST request to a gRPC method, parses the body (one
/// request, or several for a stream), invokes the service in-process, and writes the response as JSON.
/// </summary>
internal sealed class JsonGateway(
    GatewayMethods methods, NodeServices node, int messageLimitBytes, MemoryBudget budget, ServerInstruments instruments, TimeProvider time)
{
    // How much larger a JSON body may be than the gRPC message limit. Base64 adds a third, and the rest allows for field names, white
    // space and unknown fields.
    private const int JsonBytesPerByte = 2;

    // The maximum size of one JSON document in a request stream. ServerServices sets similar limits for gRPC streams.
    private const int StreamDocumentBytes = 128 << 10;

    private const int LargeBodyBytes = 128 << 10;

    // Limits how many large bodies are parsed concurrently, to one per 256 MiB of heap.
    private static readonly SemaphoreSlim s_largeParsers = new((int)Math.Clamp(HeapBudget.Process.TotalBytes >> 28, 1, 64));

    /// <summary>Whether a path has a gateway prefix, even if no route matches it.</summary>
    public static bool Owns(string path) =>
        path.StartsWith(GatewayRoutes.Prefix, StringComparison.Ordinal)
        || path.StartsWith(GatewayRoutes.LegacyPrefix, StringComparison.Ordinal);

    public async Task RespondAsync(HttpContext context)
    {
        if (methods.Find(context.Request.Path.Value!) is not { } method)
        {
            await HttpReply.NotFound(isGatewayPath: true).SendAsync(context);
            return;
        }

        if (!HttpMethods.IsPost(context.Request.Method))
        {
            await HttpReply.MethodNotAllowed(allow: null).SendAsync(context);
            return;
        }

        var startedAt = Stopwatch.GetTimestamp();
        var code = StatusCode.Internal;
        instruments.RecordStart(method.Metrics);
        try
        {
            code = await CallAsync(context, method);
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            code = StatusCode.Cancelled;
        }
        finally
        {
            instruments.RecordCall(ServerInstruments.Json, method.Name, code, startedAt, method.IsStream);
            if (!method.IsStream) node.SlowRequests.OnEnd(method.Name, HttpCall.Of(context), code, startedAt);
        }
    }

    private async Task<StatusCode> CallAsync(HttpContext context, GatewayMethod method)
    {
        var header = context.Request.Headers["grpc-timeout"];
        var timeout = Timeout.InfiniteTimeSpan;
        if (header.Count > 0 && !GrpcTimeout.TryParse(header.ToString(), out timeout))
        {
            return await FailAsync(context, new Status(StatusCode.InvalidArgument, $"invalid grpc-timeout: {header}"));
        }

        // The client has asked for a node with a leader, and this node has none.
        if (node.Leader.ShouldReject(HttpCall.Of(context)))
        {
            return await FailAsync(context, ErrorTable.NoLeader);
        }

        // Reserve the fixed memory of a stream or of a unary call. Null means that the budget is exhausted.
        using var memory = method.IsStream ? node.Streams.TryOpen(HttpCall.Of(context))
            : budget.TryReserve(MemoryBudget.CallBytes) ? new MemoryReservation(budget, MemoryBudget.CallBytes)
            : null;
        return await (memory is null ? FailAsync(context, ErrorTable.TooManyRequests) : CallAsync(context, method, timeout));
    }

    private async Task<StatusCode> CallAsync(HttpContext context, GatewayMethod method, TimeSpan timeout)
    {
        var call = HttpCall.Of(context);
        await using var supervision = method.IsStream ? node.Leader.Supervise(call) : null;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        cancellation.CancelAfter(timeout);
        var deadline = timeout == Timeout.InfiniteTimeSpan ? DateTime.MaxValue : DateTime.UtcNow + timeout;
        call.Begin(method.Name, deadline, cancellation.Token).IsJson = true;
        return method.IsStream ? await StreamAsync(context, method, call) : await CallAsync(context, method, call);
    }

    private async Task<StatusCode> CallAsync(HttpContext context, GatewayMethod method, ClientCall call)
    {
        var exchange = new UnaryExchange(call, method.Metrics);
        var (code, reply) = await RespondAsync(context, method, call, exchange);
        reply.WriteHeaders(context.Response);
        if (code != StatusCode.OK || exchange.Rest.IsEmpty) await node.Clients.WriteAsync(call, reply.Body);
        else await WriteLongAsync(context, exchange.Response!, exchange.Rest);
        return code;
    }

    /// <summary>
    /// Streams a large response as JSON, piece by piece. <paramref name="head"/> is a message with the first fields, and
    /// <paramref name="rest"/> holds the remaining fields, which are still protobuf-encoded.
    /// </summary>
    private async Task WriteLongAsync(HttpContext context, IMessage head, ReadOnlyMemory<byte> rest)
    {
        var (json, body, offset) = (new JsonTranscoder(head.Descriptor), context.Response.BodyWriter, 0);
        context.Response.ContentLength = null;
        json.Write(head.ToByteArray(), ref offset, body, SlowClientGuard.PieceBytes);
        for (offset = 0; offset < rest.Length;)
        {
            json.Write(rest.Span, ref offset, body, SlowClientGuard.PieceBytes);
            if (offset == rest.Length) json.End(body);

            // An empty write flushes the piece, and returns false if the client has disconnected.
            if (!await node.Clients.WriteAsync(HttpCall.Of(context), rest: default)) return;
        }
    }

    private async Task<(StatusCode Code, HttpReply Reply)> RespondAsync(
        HttpContext context, GatewayMethod method, ClientCall call, UnaryExchange exchange)
    {
        using var body = new HttpBody(messageLimitBytes * JsonBytesPerByte, budget, time);
        try
        {
            exchange.Current = await ReadAsync(context, body, method, call.CancellationToken);

            // Check the deadline explicitly, because the cancellation timer can fire late on a busy machine.
            if (DateTime.UtcNow >= call.Deadline) throw ErrorTable.JsonDeadlineExceeded.ToException();
            await method.CallAsync(exchange, exchange, call);
            return (StatusCode.OK, ToReply(exchange.Response!));
        }
        catch (RpcException error)
        {
            return (error.StatusCode, HttpReply.Failure(error.Status, error.GetReason()));
        }
        catch (BadHttpRequestException badRequest)
        {
            // The body arrived too slowly or was truncated.
            var reply = HttpReply.Failure(new Status(StatusCode.Cancelled, $"actorquorum: {badRequest.Message}"));
            return (StatusCode.Cancelled, reply with { HttpStatus = badRequest.StatusCode });
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            return (StatusCode.DeadlineExceeded, HttpReply.Failure(ErrorTable.JsonDeadlineExceeded));
        }
        finally
        {
            // Drop the request, because its memory reservation ends here, while the client may take long to read the response.
            exchange.Current = null!;
        }
    }

    private async Task<StatusCode> StreamAsync(HttpContext context, GatewayMethod method, ClientCall call)
    {
        // Disable Kestrel's minimum data rate, because a client may leave a stream open without sending anything.
        if (context.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate)
        {
            rate.MinDataRate = null;
        }

        var responses = new GatewayResponseWriter(context.Response, node.Clients, budget, method.Metrics);
        call.JsonStream = new(method.Metrics.RecordSent, responses.Chunks);
        try
        {
            using var requests =
                new GatewayRequestReader(context.Request.BodyReader, method.Descriptor.InputType, StreamDocumentBytes, budget)
                {
                    Metrics = method.Metrics,
                };
            await method.CallAsync(requests, responses, call);
            return StatusCode.OK;
        }
        catch (RpcException error)
        {
            await responses.WriteErrorAsync(error.Status, error.GetReason());
            return error.StatusCode;
        }
        finally
        {
            await responses.CompleteAsync();
        }
    }

    private async Task<IMessage> ReadAsync(HttpContext context, HttpBody body, GatewayMethod method, CancellationToken cancellationToken)
    {
        var status = await body.ReadAsync(context.Request.BodyReader, context.Request.ContentLength, cancellationToken);
        if (status.StatusCode == StatusCode.OK) status = body.ReserveObjects();
        if (status.StatusCode != StatusCode.OK)
        {
            throw status.ToException();
        }

        var message = await ParseAsync(body, method, cancellationToken);
        var size = message.CalculateSize();
        method.Metrics.RecordReceived(size);
        return size <= messageLimitBytes
            ? message
            : throw new Status(StatusCode.ResourceExhausted, $"grpc: received message larger than max ({size} vs. {messageLimitBytes})")
                .ToException();
    }

    /// <summary>Parsing can take several times the size of a body, so only a few large ones are parsed at once.</summary>
    private async ValueTask<IMessage> ParseAsync(HttpBody body, GatewayMethod method, CancellationToken cancellationToken)
    {
        var isLarge = body.Bytes.Length > LargeBodyBytes;
        if (isLarge) await s_largeParsers.WaitAsync(cancellationToken);
        try
        {
            // Tell the budget about the parser's large temporary arrays. It starts a garbage collection when too many have piled up.
            budget.RecordArrays(body.Bytes.Length, count: 2);
            return GatewayJson.Read(body.Bytes, method.Descriptor.InputType, budget);
        }
        finally
        {
            body.Clear();
            if (isLarge) s_largeParsers.Release();
        }
    }

    private static HttpReply ToReply(IMessage response)
    {
        var json = new MemoryStream();
        GatewayJson.Write(response, json);
        return new(StatusCodes.Status200OK, HttpReply.Json, json.GetBuffer().AsMemory(0, (int)json.Length));
    }

    private static async Task<StatusCode> FailAsync(HttpContext context, Status status)
    {
        await HttpReply.Failure(status).SendAsync(context);
        return status.StatusCode;
    }

    /// <summary>Presents a unary call as a stream of one request and one response.</summary>
    private sealed class UnaryExchange(ClientCall call, MethodMetrics metrics)
        : IAsyncStreamReader<IMessage>, IServerStreamWriter<IMessage>
    {
        public IMessage? Response { get; private set; }

        /// <summary>The protobuf-encoded remainder of a large response, whose fields follow those of <see cref="Response"/>.</summary>
        public ReadOnlyMemory<byte> Rest { get; private set; }

        public IMessage Current { get; set; } = null!;

        public WriteOptions? WriteOptions { get; set; }

        /// <summary>The request has already been read, and a unary method asks for it only once.</summary>
        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(true);

        public Task WriteAsync(IMessage message)
        {
            (Response, Rest) = (message, call.LargeResponse ?? default);
            metrics.RecordSent(message.CalculateSize() + Rest.Length);
            return Task.CompletedTask;
        }
    }
}
