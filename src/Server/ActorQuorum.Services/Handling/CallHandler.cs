using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Handling;

/// <summary>
/// The interceptor around every service method, shared by gRPC, the JSON gateway and the simulator. It rejects calls while the node is
/// drained, authorizes them, delays them while the node starts, writes the audit log, and maps exceptions to gRPC statuses.
/// </summary>
internal sealed class CallHandler(
    CallAccess access, StartupGate startup, LeaderRequirement leader, DrainGate drainGate, CallErrors errors, AuditLog audit)
{
    /// <summary>
    /// Waits briefly for a starting node's first leader if the call requires a leader. Returns an error if there is still none, and OK
    /// otherwise.
    /// </summary>
    public async Task<Status> WaitForStartAsync(ClientCall call, IMethod method)
    {
        if (leader.ShouldReject(call)) await startup.WaitForLeaderAsync(call.Aborted);
        if (!leader.ShouldReject(call)) return Status.DefaultSuccess;

        // Streams and logins get a different error, because etcd's Go client does not retry them after "no leader".
        return method.Type == MethodType.Unary && !CallAccess.IsLogin(method) ? ErrorTable.NoLeader : StartupRejections.Starting;
    }

    public async Task<TResponse> HandleAsync<TRequest, TResponse>(
        TRequest request, ClientCall call, UnaryServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class
    {
        var startupRejections = access.StartupRejections;
        try
        {
            call.Trace.OnReceived();
            drainGate.Check(call, isStream: false);
            using var supervision = SlowRequestLogger.IsBlockingCall(call.Method) ? drainGate.Supervise(call) : null;
            if (MustCatchUp(call)) await CatchUpAsync(call, isStream: false);
            access.Check(request, call);
            var response = await service(request, call);
            if (AuditEvent.Of(request, call.Method) is { } action) audit.OnSuccess(action, call, AuditEvent.DescribeOutcome(response));
            return response;
        }
        catch (RpcException rejection) when (
            startupRejections.IsProvisional(rejection.Status) || StartupRejections.HasIgnoredCertificate(rejection.Status.Detail, call))
        {
            // The call was rejected on the basis of users that may be stale, so replace the error with one that the client retries.
            throw (startup.Progress is { } progress ? ErrorTable.TryAgain(progress) : StartupRejections.GetReplacement(request))
                .ToException();
        }
        catch (Exception error)
        {
            throw Reject(error, request, call);
        }
        finally
        {
            call.Trace.OnResponded();
        }
    }

    public Task HandleAsync<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responses, ClientCall call,
        ServerStreamingServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class => HandleStreamAsync(request, call, () => service(request, responses, call));

    public Task HandleAsync<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requests, IServerStreamWriter<TResponse> responses, ClientCall call,
        DuplexStreamingServerMethod<TRequest, TResponse> service)
        where TRequest : class
        where TResponse : class => HandleStreamAsync(request: null, call, () => service(requests, responses, call));

    /// <summary>Maps the exception of a failed call to its gRPC error, and reports the failure to the audit log.</summary>
    public RpcException Reject(Exception error, object? request, ClientCall call)
    {
        var rejection = errors.ToRpcException(error, call);
        audit.OnFailure(request, call, rejection.Status);
        return rejection;
    }

    private bool MustCatchUp(ClientCall call) => startup.IsBehind && CallAccess.IsDataCall(call.Method);

    private async Task CatchUpAsync(ClientCall call, bool isStream)
    {
        await startup.CatchUpAsync(call, isStream);

        // The node may have learned that authentication is disabled, in which case it no longer serves other machines.
        drainGate.Check(call, isStream);
    }

    private async Task HandleStreamAsync(object? request, ClientCall call, Func<Task> serve)
    {
        var startupRejections = access.StartupRejections;
        try
        {
            drainGate.Check(call, isStream: true);
            using var supervision = drainGate.Supervise(call);
            if (MustCatchUp(call)) await CatchUpAsync(call, isStream: true);
            access.Check(request, call);
            var action = AuditEvent.Of(request, call.Method);
            if (action is not null) audit.OnSuccess(action, call, "begun");
            await serve();
            if (action is not null) audit.OnSuccess(action, call);

            // A service may return normally after it was canceled, so report the reason here.
            if (call.IsCanceledByDrain) throw ErrorTable.ToStatus(QuorumError.Stopped).ToException();
            if (call.HasLostLeader) throw ErrorTable.NoLeader.ToException();
        }
        catch (RpcException rejection) when (startupRejections.IsProvisional(rejection.Status))
        {
            throw StartupRejections.Starting.ToException();
        }
        catch (InvalidProtocolBufferException) when (request is null)
        {
            throw ErrorTable.InvalidMessage.ToException();
        }
        catch (Exception error)
        {
            throw Reject(error, request, call);
        }
    }
}
