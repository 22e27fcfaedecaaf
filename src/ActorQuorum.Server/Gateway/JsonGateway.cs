using System.Diagnostics;
using ActorQuorum.Platform;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace ActorQuorum.Server.Gateway;

/// <summary>etcd's JSON gateway. Each path maps to a gRPC method. The body contains one request, or several for a stream.</summary>
internal sealed class JsonGateway(
    GatewayMethods methods, LeaderRequirement leader, int messageLimitBytes, MemoryBudget budget, StreamBudgets streams,
    SlowClientGuard clients, ServerInstruments instruments, TimeProvider time)
{
    // How much larger a JSON body may be than the gRPC message limit. Base64 adds a third, and the rest allows for field names, white
    // space and unknown fields.
    private const int JsonBytesPerByte = 2;

    // The maximum size of one JSON document in a request stream. ServerServices sets similar limits for gRPC streams.
    private const int StreamDocumentBytes = 128 << 10;

    /// <summary>Whether a path has a gateway prefix, even if no route matches it.</summary>
    public static bool Owns(string path) =>
        path.StartsWith(GatewayRoutes.Prefix, StringComparison.Ordinal)
        || path.StartsWith(GatewayRoutes.LegacyPrefix, StringComparison.Ordinal);

    public async Task AnswerAsync(HttpContext context)
    {
        if (GatewayRoutes.Find(context.Request.Path.Value!) is not { } path || !methods.TryFind(path, out var method))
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
        instruments.RecordStart(method.Tally);
        try
        {
            code = await CallAsync(context, path, method);
        }
        catch (Exception error) when (error.IsClientDisconnect(context))
        {
            code = StatusCode.Cancelled;
        }
        finally
        {
            instruments.RecordCall(ServerInstruments.Json, path, code, startedAt, method.IsStream);
        }
    }

    private async Task<StatusCode> CallAsync(HttpContext context, string path, GatewayMethod method)
    {
        var header = context.Request.Headers["grpc-timeout"];
        var timeout = Timeout.InfiniteTimeSpan;
        if (header.Count > 0 && !GrpcTimeout.TryParse(header.ToString(), out timeout))
        {
            return await FailAsync(context, new Status(StatusCode.InvalidArgument, $"invalid grpc-timeout: {header}"));
        }

        if (leader.ShouldReject(context.Request))
        {
            return await FailAsync(context, ErrorTable.NoLeader);
        }

        var memory = method.IsStream ? streams.Select(context) : budget;
        if (!memory.TryTake(MemoryBudget.CallBytes))
        {
            return await FailAsync(context, ErrorTable.TooManyRequests);
        }

        try
        {
            return await CallAsync(context, path, method, timeout);
        }
        finally
        {
            memory.Return(MemoryBudget.CallBytes);
        }
    }

    private async Task<StatusCode> CallAsync(HttpContext context, string path, GatewayMethod method, TimeSpan timeout)
    {
        await using var supervision = method.IsStream ? leader.Supervise(context) : null;
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        cancellation.CancelAfter(timeout);
        var deadline = timeout == Timeout.InfiniteTimeSpan ? DateTime.MaxValue : DateTime.UtcNow + timeout;
        var call = new GatewayCallContext(context, path, deadline, cancellation.Token);
        return method.IsStream ? await StreamAsync(context, method, call) : await CallAsync(context, method, call);
    }

    private async Task<StatusCode> CallAsync(HttpContext context, GatewayMethod method, GatewayCallContext call)
    {
        var (code, reply) = await AnswerAsync(context, method, call);
        reply.WriteHeaders(context.Response);
        await clients.WriteAsync(context, reply.Body);
        return code;
    }

    private async Task<(StatusCode Code, HttpReply Reply)> AnswerAsync(HttpContext context, GatewayMethod method, GatewayCallContext call)
    {
        using var body = new HttpBody(messageLimitBytes * JsonBytesPerByte, budget, time);
        try
        {
            var exchange = new SingleExchange(await ReadAsync(context, body, method, call.CancellationToken), method.Tally);
            await method.CallAsync(exchange, exchange, call);
            return (StatusCode.OK, exchange.Reply);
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
            return (StatusCode.DeadlineExceeded, HttpReply.Failure(ErrorTable.DeadlineExceeded));
        }
    }

    private async Task<StatusCode> StreamAsync(HttpContext context, GatewayMethod method, GatewayCallContext call)
    {
        // A client can leave a stream open without sending anything.
        if (context.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate)
        {
            rate.MinDataRate = null;
        }

        var answers = new GatewayResponseWriter(context.Response, clients, method.Tally);
        try
        {
            using var requests =
                new GatewayRequestReader(context.Request.BodyReader, method.Descriptor.InputType, StreamDocumentBytes, budget)
                {
                    Tally = method.Tally,
                };
            await method.CallAsync(requests, answers, call);
            return StatusCode.OK;
        }
        catch (RpcException error)
        {
            await answers.WriteErrorAsync(error.Status, error.GetReason());
            return error.StatusCode;
        }
    }

    private async Task<IMessage> ReadAsync(HttpContext context, HttpBody body, GatewayMethod method, CancellationToken cancellationToken)
    {
        var status = await body.ReadAsync(context.Request.BodyReader, context.Request.ContentLength, cancellationToken);
        if (status.StatusCode != StatusCode.OK)
        {
            throw status.ToException();
        }

        var message = GatewayJson.Read(body.Bytes, method.Descriptor.InputType);
        var size = message.CalculateSize();
        method.Tally.RecordReceived(size);
        return size <= messageLimitBytes
            ? message
            : throw new Status(StatusCode.ResourceExhausted, $"grpc: received message larger than max ({size} vs. {messageLimitBytes})")
                .ToException();
    }

    private static HttpReply ToReply(IMessage answer)
    {
        var json = new MemoryStream();
        GatewayJson.Write(answer, json);
        return HttpReply.JsonBytes(json.GetBuffer().AsMemory(0, (int)json.Length));
    }

    private static async Task<StatusCode> FailAsync(HttpContext context, Status status)
    {
        await HttpReply.Failure(status).SendAsync(context);
        return status.StatusCode;
    }

    private sealed class SingleExchange(IMessage request, MethodTally tally) : IAsyncStreamReader<IMessage>, IServerStreamWriter<IMessage>
    {
        private bool _isRead;

        public HttpReply Reply { get; private set; }

        public IMessage Current => request;

        public WriteOptions? WriteOptions { get; set; }

        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            var hasNext = !_isRead;
            _isRead = true;
            return Task.FromResult(hasNext);
        }

        public Task WriteAsync(IMessage message)
        {
            tally.RecordSent(message.CalculateSize());
            Reply = ToReply(message);
            return Task.CompletedTask;
        }
    }
}
