using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Records;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Handling;

/// <summary>
/// The interceptor around every service method, shared by gRPC, the JSON gateway and the simulator. It rejects calls while the node is
/// drained, authorizes them, delays them while the node starts, writes the audit log, and maps exceptions to gRPC statuses.
/// </summary>
internal sealed class CallHandler(
    CallAccess access, StartupGate startup, LeaderRequirement leader, WithdrawalGate withdrawal, CallErrors errors, AuditLog audit)
{
    /// <summary>
    /// Waits briefly for a starting node before a call that it might otherwise reject. Returns an error if the call requires a leader and
    /// there is still none.
    /// </summary>
    public async Task<Status> WaitForStartAsync(ClientCall call, IMethod method)
    {
        if (leader.ShouldReject(call) || (startup.IsReplaying && CallAccess.IsDataCall(method.FullName)))
            await startup.WaitAsync(call.Aborted);
        if (!leader.ShouldReject(call)) return Status.DefaultSuccess;
        return method.Type == MethodType.Unary && !CallAccess.IsLogin(method) ? ErrorTable.NoLeader : EarlyRefusals.Starting;
    }

    public async Task<TResponse> HandleAsync<TRequest, TResponse>(
        TRequest request, ClientCall call, UnaryServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class
    {
        var early = access.EarlyRefusals;
        try
        {
            call.Trace.OnReceived();
            withdrawal.Check(call, isStream: false);
            using var supervision = SlowRequestLog.IsWaitingCall(call.Method) ? withdrawal.Supervise(call) : null;
            access.Check(request, call);
            if (startup.Progress is not null) await startup.WaitForReplayAsync(request, call);
            var answer = await service(request, call);
            if (AuditEvent.Of(request, call.Method) is { } action) audit.OnSuccess(action, call, AuditEvent.DescribeOutcome(answer));
            return answer;
        }
        catch (RpcException refusal) when (
            early.Includes(refusal.Status) || EarlyRefusals.HasIgnoredCertificate(refusal.Status.Detail, call))
        {
            throw (startup.Progress is { } progress ? ErrorTable.Starting(progress) : EarlyRefusals.GetReplacement(request)).ToException();
        }
        catch (Exception error)
        {
            throw Refuse(error, request, call);
        }
        finally
        {
            call.Trace.OnAnswered();
        }
    }

    public Task HandleAsync<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> answers, ClientCall call, ServerStreamingServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class => HandleStreamAsync(request, call, () => service(request, answers, call));

    public Task HandleAsync<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requests, IServerStreamWriter<TResponse> answers, ClientCall call,
        DuplexStreamingServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class => HandleStreamAsync(request: null, call, () => service(requests, answers, call));

    /// <summary>Maps the exception of a failed call to its gRPC error, and reports the failure to the audit log.</summary>
    public RpcException Refuse(Exception error, object? request, ClientCall call)
    {
        var refusal = errors.ToRefusal(error, call);
        audit.OnFailure(request, call, refusal.Status);
        return refusal;
    }

    private async Task HandleStreamAsync(object? request, ClientCall call, Func<Task> serve)
    {
        var early = access.EarlyRefusals;
        try
        {
            withdrawal.Check(call, isStream: true);
            using var supervision = withdrawal.Supervise(call);
            access.Check(request, call);
            var action = AuditEvent.Of(request, call.Method);
            if (action is not null) audit.OnSuccess(action, call, "begun");
            await serve();
            if (action is not null) audit.OnSuccess(action, call);

            // A service may return normally after it was canceled, so report the reason here.
            if (call.IsSentAway) throw ErrorTable.ToStatus(QuorumError.Stopped).ToException();
            if (call.HasLostLeader) throw ErrorTable.NoLeader.ToException();
        }
        catch (RpcException refusal) when (early.Includes(refusal.Status))
        {
            throw EarlyRefusals.Starting.ToException();
        }
        catch (InvalidProtocolBufferException) when (request is null)
        {
            throw ErrorTable.InvalidMessage.ToException();
        }
        catch (Exception error)
        {
            throw Refuse(error, request, call);
        }
    }
}
