using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Watches;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Cli.Client;

// The long-running calls of the command line's etcd client: streams and watches, which resume on another node after a failure, and calls
// that wait for a node to start listening.
internal sealed partial class EtcdClient
{
    /// <summary>
    /// The least time that must remain for another attempt. A shorter attempt would fail with a timeout, which would hide the real error.
    /// </summary>
    private static readonly TimeSpan s_minAttempt = TimeSpan.FromMilliseconds(200);

    private volatile bool _hasReachedNode;

    /// <summary>
    /// Whether calls to a specific endpoint are retried for as long as no endpoint has accepted a connection. If false, a connection
    /// failure is reported immediately.
    /// </summary>
    public bool WaitsForListener { get; init; }

    /// <summary>The clock for the timeout of <see cref="FollowAsync"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Handles each message of a stream. If a node fails, the stream restarts on another node.</summary>
    /// <exception cref="CommandFailedException">The stream could not be restarted within this client's timeout.</exception>
    public Task FollowAsync<T>(
        Func<Endpoint, CallOptions, AsyncServerStreamingCall<T>> start, Action<T> handle, CancellationToken cancellationToken)
    {
        // This object tracks the session's tie to its current cluster (its "home"). The tie ends when the session switches to a cluster
        // with another ID, where the stream cannot be resumed.
        var clusterAffinity = Session.Home.Epoch;
        var rules = new CallRules(RetryMode.Stream, new(Time.GetTimestamp(), timeout));
        return TranslateAsync(Session.Runner.StreamAsync(AttemptAsync, rules, Time, cancellationToken));

        async Task<bool> AttemptAsync(StreamAttempt attempt)
        {
            if (clusterAffinity.HasEnded) throw new CommandFailedException($"{ClusterEpoch.EndReason}. Run the command again.");
            var startedAt = Time.GetTimestamp();
            try
            {
                await attempt.Endpoint.StreamAsync(start, message =>
                {
                    handle(message);
                    attempt.OnProgress();
                    return ValueTask.CompletedTask;
                }, cancellationToken);
                return true;
            }
            catch (CallFailedException e) when (e.MayHaveEffect && Time.GetElapsedTime(startedAt) > timeout)
            {
                // A stream that stayed open for longer than the timeout counts as progress even without messages, which restarts the time
                // allowed for reconnecting. MayHaveEffect excludes calls that the node rejected, because a node without a leader can hold a
                // call for a long time before rejecting it.
                attempt.OnProgress();
                throw;
            }
        }
    }

    /// <summary>Watches keys from the request's revision. If a node fails, the watch resumes on another node.</summary>
    public IAsyncEnumerable<WatchResponse> WatchAsync(WatchCreateRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        new WatchMultiplexer(Session, new()) { ReconnectTimeout = timeout }.ReadResponsesAsync(
            new(request.Key.Memory, request.RangeEnd.Memory), request.StartRevision, WatchKind.Ordinary,
            request.PrevKv ? WatchDetails.PreviousValues : WatchDetails.None, cancellationToken);

    /// <summary>Calls one specific endpoint, without failover. See <see cref="WaitsForListener"/> for retries.</summary>
    private async Task<T> CallEndpointAsync<T>(Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start)
    {
        var backoff = Backoff.Quick();
        while (true)
        {
            try
            {
                var response = await endpoint.CallAsync(start, Remaining);
                _hasReachedNode = true;
                return response;
            }
            catch (CallFailedException e)
            {
                if (e.Failure != CallFailure.NotSent || e.IsTlsError) _hasReachedNode = true;
                if (_hasReachedNode || !WaitsForListener) throw;
                var pause = backoff.Next();
                if (Remaining < pause + s_minAttempt) throw;
                await Task.Delay(pause);
            }
        }
    }
}
