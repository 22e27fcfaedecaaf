using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Implements etcd's Watch service. For each gRPC stream it creates a <see cref="WatchStream"/>, passes it the client's requests, and
/// supplies the permission checks for its keys.
/// </summary>
internal sealed class WatchService(
    IQuorumNode node, CallAccess access, WatchServiceOptions options, SharedBatches batches, AuditLog audit, TimeProvider time)
{
    private readonly EventEncoder _events = new();

    public async Task WatchAsync(
        IAsyncStreamReader<WatchRequest> requests, IServerStreamWriter<EncodedWatchResponse> responses, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not { } watched) throw ErrorTable.Unsupported("does not support watches");
        var call = ClientCall.Of(context);
        AuthUser? user = null;
        using var stream = new WatchStream(node, watched.Watches, options, _events, keys => GetAccessError(context, keys, ref user), time)
        {
            CheckAccess = watch => access.CheckStream(user, watch.Changes.Options.Keys),
            Batches = batches,
            Requester = new StreamClient(call.Client),
        };
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        responses.WriteOptions = new(WriteFlags.BufferHint);
        var output = new WatchOutput(responses, call.Body, time, cancellation.Token)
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
    /// Returns why the caller may not watch these keys, or null if the watch is permitted. The first permitted watch sets
    /// <paramref name="user"/>, against whom later events are checked.
    /// </summary>
    private string? GetAccessError(ServerCallContext context, KeyInterval keys, ref AuthUser? user)
    {
        var startupRejections = access.StartupRejections;
        try
        {
            CallAccess.ThrowIf(access.CheckRead(context, keys));
            user ??= access.FindUser(context);
            return null;
        }
        catch (RpcException error) when (startupRejections.IsProvisional(error.Status))
        {
            // Fail the whole stream instead of canceling the watch, because clients retry a failed stream.
            throw StartupRejections.Starting.ToException();
        }
        catch (RpcException error)
        {
            var call = ClientCall.Of(context);
            if (AuditLog.IsDenial(error.StatusCode, error.Status.Detail))
                audit.OnDenied(call.Method, LogText.Quote(keys), call.Trace.User, call.Client);

            // The rejection cancels only this watch, not the stream.
            return WatchStream.ToReason(error);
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
