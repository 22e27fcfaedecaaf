using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Grpc;

/// <summary>Authorizes each call, and converts exceptions from the services to etcd's status codes and messages.</summary>
internal sealed class CallInterceptor(CallAccess access, StartupGate startup, SlowClientGuard clients, ILogger log) : Interceptor
{
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation)
    {
        var early = access.EarlyRefusals;
        try
        {
            access.Check(request, context);
            if (startup.Progress is not null) await startup.WaitForReplayAsync(request, context);
            return await continuation(request, context);
        }
        catch (RpcException refusal) when (
            early.Includes(refusal.Status) || EarlyRefusals.HasIgnoredCertificate(refusal.Status.Detail, context.GetHttpContext()))
        {
            throw (startup.Progress is { } progress ? ErrorTable.Starting(progress) : EarlyRefusals.GetReplacement(request)).ToException();
        }
        catch (Exception error) when (error is not RpcException)
        {
            throw ToStatus(error, context).ToException(error);
        }
    }

    public override async Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation)
    {
        var early = access.EarlyRefusals;
        try
        {
            access.Check(request, context);
            await continuation(request, responseStream, context);
            ThrowIfLeaderIsLost(context);
        }
        catch (RpcException refusal) when (early.Includes(refusal.Status))
        {
            throw EarlyRefusals.Starting.ToException();
        }
        catch (Exception error) when (error is not RpcException)
        {
            throw ToStatus(error, context).ToException(error);
        }
    }

    public override async Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation)
    {
        var early = access.EarlyRefusals;
        try
        {
            access.Check(null, context);
            await continuation(new CancellableRequests<TRequest>(requestStream), responseStream, context);
            ThrowIfLeaderIsLost(context);
        }
        catch (RpcException refusal) when (early.Includes(refusal.Status))
        {
            throw EarlyRefusals.Starting.ToException();
        }
        catch (InvalidProtocolBufferException)
        {
            throw ErrorTable.InvalidMessage.ToException();
        }
        catch (Exception error) when (error is not RpcException)
        {
            throw ToStatus(error, context).ToException(error);
        }
    }

    /// <summary>Fails a stream that was cancelled for lack of a leader, even if the service method returned normally.</summary>
    private static void ThrowIfLeaderIsLost(ServerCallContext context)
    {
        if (LeaderRequirement.IsLost(context.GetHttpContext()))
        {
            throw ErrorTable.NoLeader.ToException();
        }
    }

    private Status ToStatus(Exception error, ServerCallContext context)
    {
        if (error is QuorumException quorumError)
        {
            // As in etcd, the Lock and Election services return the store's error message with the code Unknown.
            return quorumError.Error == QuorumError.Refused && context.Method.StartsWith("/v3", StringComparison.Ordinal)
                ? new(StatusCode.Unknown, quorumError.Message)
                : ErrorTable.ToStatus(quorumError.Error);
        }

        if (error is StalledClientException stalled)
        {
            clients.Disconnect(context.GetHttpContext(), stalled);
            return ErrorTable.Cancelled;
        }

        // A cancelled call can throw any exception, for example when it writes to a closed connection.
        var http = context.GetHttpContext();
        if (context.CancellationToken.IsCancellationRequested || http.RequestAborted.IsCancellationRequested)
        {
            return LeaderRequirement.IsLost(http) ? ErrorTable.NoLeader
                : http.RequestAborted.IsCancellationRequested ? ErrorTable.Cancelled
                : ErrorTable.DeadlineExceeded;
        }

        log.LogError(error, "{Method} failed with an internal error", context.Method);
        return ErrorTable.InternalError;
    }

    /// <summary>When a client resets its stream, Kestrel fails the read first, and cancels the call's token a moment later.</summary>
    private sealed class CancellableRequests<T>(IAsyncStreamReader<T> requests) : IAsyncStreamReader<T>
    {
        public T Current => requests.Current;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            try
            {
                return await requests.MoveNext(cancellationToken);
            }
            catch (Exception error) when (error is ConnectionAbortedException or (IOException and not InvalidProtocolBufferException))
            {
                throw ErrorTable.Cancelled.ToException(error);
            }
        }
    }
}
