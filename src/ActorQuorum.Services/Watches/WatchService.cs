using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Records;
using ActorQuorum.StateMachine.Auth;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>etcd's Watch service.</summary>
internal sealed class WatchService(
    IQuorumNode node, CallAccess access, WatchServiceOptions options, SharedBatches batches, AuditLog audit, TimeProvider time)
    : WatchBase
{
    private readonly EventEncoder _events = new();

    public override async Task Watch(
        IAsyncStreamReader<WatchRequest> requests, IServerStreamWriter<WatchAnswer> answers, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not { } watched)
            throw new RpcException(new Status(StatusCode.Unimplemented, "actorquorum: this kind of node does not support watches"));
        var call = ClientCall.Of(context);
        Caller user = default;
        using var stream = new WatchStream(node, watched.Watches, options, _events, keys => GetAccessError(context, keys, ref user), time)
        {
            CheckAccess = watch => CheckAccess(user, watch),
            Batches = batches,
            Requester = new StreamClient(call.Client),
        };
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var output = new WatchOutput(answers, call.Body, time, cancellation.Token)
        {
            Gateway = call.JsonStream, Memory = call.Memory, Call = call,
        };
        var receiving = ReceiveAsync(requests, stream, cancellation.Token);
        try
        {
            await stream.SendAsync(output, cancellation.Token);
        }
        finally
        {
            // The request reader must not be used after this method returns.
            await cancellation.SignalAsync();
            await receiving.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// A watch outlives its token, but not its permission or its password. Clients resume an unavailable stream, so they lose only the
    /// watches that they can no longer create.
    /// </summary>
    private void CheckAccess(in Caller user, StreamWatch watch)
    {
        var auth = access.State;
        if (!auth.IsEnabled) return;
        if (user.User is [_, ..] && !auth.Users.ContainsKey(user.User)) throw AuthRefusal.BadToken.ToException();
        if (AccessRules.CheckKeys(auth, user, KeyAccess.Read, watch.Changes.Options.Keys) is not null)
            throw new Status(StatusCode.Unavailable, "actorquorum: the access of a watch has changed, so create it again").ToException();
    }

    private string? GetAccessError(ServerCallContext context, KeyInterval keys, ref Caller user)
    {
        var early = access.EarlyRefusals;
        try
        {
            CallAccess.ThrowIf(access.CheckRead(context, keys));
            if (string.IsNullOrEmpty(user.User)) user = access.GetCaller(context);
            return null;
        }
        catch (RpcException error) when (early.Includes(error.Status))
        {
            // End the stream instead of the watch, because clients retry a stream.
            throw EarlyRefusals.Starting.ToException();
        }
        catch (RpcException error)
        {
            var call = ClientCall.Of(context);
            if (AuditLog.IsDenial(error.StatusCode, error.Status.Detail))
                audit.OnDenied(call.Method, LogText.Quote(keys), call.Trace.User, call.Client);

            // The refusal ends the watch, but not the stream. etcd's Go client compares the whole text to decide whether to log in again.
            return $"rpc error: code = {error.StatusCode} desc = {error.Status.Detail}";
        }
    }

    private static async Task ReceiveAsync(
        IAsyncStreamReader<WatchRequest> requests, WatchStream stream, CancellationToken cancellationToken)
    {
        try
        {
            // The watches continue after the client closes its request stream.
            while (await requests.MoveNext(cancellationToken)) await stream.EnqueueAsync(requests.Current, cancellationToken);
        }
        catch (Exception error) when (error is not OperationCanceledException)
        {
            stream.Fail(error);
        }
    }
}
