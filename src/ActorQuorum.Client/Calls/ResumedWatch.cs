using System.Diagnostics;
using System.Runtime.CompilerServices;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>A watch with a stream of its own, which fails over to another node and resumes at the next revision.</summary>
/// <param name="endpoints">The nodes.</param>
/// <param name="timeout">How long to keep trying to resume. May be infinite.</param>
internal sealed class ResumedWatch(EndpointGroup endpoints, TimeSpan timeout)
{
    /// <summary>Yields the responses that contain events, until cancelled.</summary>
    /// <exception cref="CompactedException">The next revision to read has been compacted.</exception>
    /// <exception cref="CallFailedException">The watch was rejected, or could not be resumed on any node.</exception>
    public async IAsyncEnumerable<WatchResponse> ReadAsync(
        WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        request.ProgressNotify = true;
        Stopwatch? sinceLost = null;
        var hasRetriedLogin = false;
        var route = new StreamRoute(endpoints);
        while (true)
        {
            var endpoint = route.Endpoint;
            using var call = route.Begin().AsyncDuplexStreamingCall(
                EtcdMethods.Watch, null, new CallOptions(WatchProtocol.RequireLeader, cancellationToken: cancellationToken));
            WatchResponse? response;
            string reason;
            var isStarted = false;
            while (((response, reason) = await NextAsync(endpoint, call, isStarted ? null : request, cancellationToken)
                .AnyContext()).response is not null)
            {
                (isStarted, sinceLost) = (true, null);
                if (response!.Canceled)
                {
                    if (response.CompactRevision > 0) throw WatchProtocol.Compacted(request.StartRevision, response);
                    reason = WatchProtocol.GetCancelReason(response);
                    var isLoginRejected = endpoint.Login?.ResetIfRejected(reason) == true;
                    if (!isLoginRejected || hasRetriedLogin)
                        throw new CallFailedException(CallFailure.Refused, reason) { Address = endpoint.Address };
                    hasRetriedLogin = true;
                    break;
                }

                hasRetriedLogin = false;
                if (response.Events.Count > 0) yield return response;

                // Nodes of earlier releases can report progress for a revision before the last event.
                if (!response.Created) request.StartRevision = Math.Max(request.StartRevision, WatchProtocol.GetNextRevision(response));
            }

            route.OnFailed();
            sinceLost ??= Stopwatch.StartNew();
            if (timeout != Timeout.InfiniteTimeSpan && sinceLost.Elapsed > timeout)
                throw new CallFailedException(
                    CallFailure.NoQuorum,
                    $"no node can resume the watch at revision {request.StartRevision}; last error: {endpoint.Address}: {reason}.");
            await route.MoveOnAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>Returns the next response, or the reason why the stream ended.</summary>
    private static async Task<(WatchResponse? Response, string Reason)> NextAsync(
        Endpoint endpoint, AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, WatchCreateRequest? create,
        CancellationToken cancellationToken)
    {
        try
        {
            if (create is not null)
                await call.RequestStream.WriteAsync(new() { CreateRequest = create }, cancellationToken).AnyContext();
            return await call.ResponseStream.MoveNext(cancellationToken).AnyContext()
                ? (call.ResponseStream.Current, "")
                : (null, "the node ended the watch");
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException or IOException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (e is RpcException error && WatchProtocol.FindRefusal(endpoint, error) is { } refusal) throw refusal;
            return (null, e is RpcException failure ? Endpoint.GetMessage(failure) : e.Message);
        }
    }
}
