using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Cli.Client;

/// <content>Long-running calls, which fail over to another node.</content>
internal sealed partial class EtcdClient
{
    private volatile bool _hasReachedNode;

    /// <summary>Whether calls to a single endpoint are repeated while no endpoint listens. Otherwise they report that at once.</summary>
    public bool WaitsForListener { get; init; }

    /// <summary>The clock for the timeout of <see cref="FollowAsync"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Makes a call that the server answers later, for example when a lock is free. The call must be safe to retry.</summary>
    public Task<T> WaitAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellationToken) =>
        CallWithFailoverAsync(endpoint => endpoint.CallAsync(start, cancellationToken), static () => false, cancellationToken);

    /// <summary>Handles each message of a stream. If a node fails, the stream restarts on another node.</summary>
    /// <exception cref="CommandFailedException">The stream could not be restarted within this client's timeout.</exception>
    public Task FollowAsync<T>(
        Func<Endpoint, CallOptions, AsyncServerStreamingCall<T>> start, Action<T> handle, CancellationToken cancellationToken)
    {
        var failingSince = Time.GetTimestamp();
        return CallWithFailoverAsync(
            async endpoint =>
            {
                var (startedAt, hasMessage) = (Time.GetTimestamp(), false);
                try
                {
                    await endpoint.StreamAsync(start, message =>
                    {
                        handle(message);
                        hasMessage = true;
                        return ValueTask.CompletedTask;
                    }, cancellationToken);
                    return true;
                }
                catch (CallFailedException e)
                {
                    // Restart the timeout if the stream was working: it delivered a message, or it stayed open for a long time. A
                    // rejected call does not count as open, because a node without a leader may wait before it rejects the call.
                    var wasOpen = e.Failure is not (CallFailure.NotSent or CallFailure.NotTaken);
                    if (hasMessage || (wasOpen && Time.GetElapsedTime(startedAt) > timeout)) failingSince = Time.GetTimestamp();
                    throw;
                }
            },
            () => Time.GetElapsedTime(failingSince) > timeout,
            cancellationToken);
    }

    /// <summary>Watches keys. If a node fails, the watch resumes on another node.</summary>
    public IAsyncEnumerable<WatchResponse> WatchAsync(WatchCreateRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        new ResumedWatch(_group, timeout).ReadAsync(request, cancellationToken);

    private async Task<T> AskAsync<T>(Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start)
    {
        var rounds = new RetryRounds(Stopwatch.GetTimestamp(), Remaining);
        while (true)
        {
            try
            {
                var answer = await endpoint.CallAsync(start, Remaining);
                _hasReachedNode = true;
                return answer;
            }
            catch (CallFailedException e)
            {
                if (e.Failure != CallFailure.NotSent || e.IsTlsError) _hasReachedNode = true;
                if (_hasReachedNode || !WaitsForListener) throw;
                if (!await rounds.WaitAsync(CallFailedException.Combine([e]), CancellationToken.None)) throw;
            }
        }
    }

    private async Task<T> CallWithFailoverAsync<T>(
        Func<Endpoint, Task<T>> call, Func<bool> hasTimedOut, CancellationToken cancellationToken)
    {
        var route = new StreamRoute(_group);
        List<CallFailedException> failures = [];
        while (true)
        {
            try
            {
                route.Begin();
                await _group.EnsureResponsiveAsync(
                    route.Endpoint, timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout, cancellationToken);
                return await call(route.Endpoint);
            }
            catch (CallFailedException e) when (e.Failure is not (CallFailure.Refused or CallFailure.WrongEndpoint))
            {
                failures.Add(e);
            }
            catch (CallFailedException e)
            {
                throw ToCommandFailure(e);
            }

            route.OnFailed();
            if (route.IsLastOfRound)
            {
                if (hasTimedOut()) throw ToCommandFailure(CallFailedException.Combine(failures));
                failures.Clear();
            }

            await route.MoveOnAsync(cancellationToken);
        }
    }
}
