using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>Abandons a call if its node hangs or has lost its leader, but only if another node can do better.</summary>
internal static class WatchedCalls
{
    /// <summary>How often the node of an unanswered call is checked.</summary>
    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromSeconds(1);

    /// <summary>An abandoned read begins again at another node. An abandoned write fails, because it may have had an effect.</summary>
    /// <remarks><paramref name="first"/> is the endpoint at which the first attempt has already begun, or null.</remarks>
    public static Task<T> CallWatchedAsync<T>(
        this EndpointGroup endpoints, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, bool needsLeader,
        Deadline deadline, Endpoint? first, CancellationToken cancellationToken) =>
        endpoints.Endpoints.Count == 1
            ? endpoints.CallAsync(start, isWrite, needsLeader, deadline.Remaining, first, cancellationToken)
            : WatchAsync(endpoints, start, isWrite, needsLeader, deadline, first, cancellationToken);

    private static async Task<T> WatchAsync<T>(
        EndpointGroup endpoints, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, bool needsLeader, Deadline deadline,
        Endpoint? first, CancellationToken cancellationToken)
    {
        for (; ; first = null)
        {
            using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            Endpoint? used = null;
            var call = endpoints.CallAsync(
                (node, options) => start(used = node, options), isWrite, needsLeader, deadline.Remaining, first, abandon.Token);
            while (!call.IsCompleted)
            {
                await ((Task)call).WaitAsync(s_checkPeriod, Scheduler.Time, CancellationToken.None).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
                if (call.IsCompleted || used is not { } node) continue;
                var check = endpoints.HasBetterThanAsync(node, deadline.Remaining);
                if (await Task.WhenAny(call, check).AnyContext() == check && await check.AnyContext())
                    await abandon.SignalAsync().AnyContext();
            }

            try
            {
                return await call.AnyContext();
            }
            catch (OperationCanceledException e)
            {
                // The exception must name the caller's token, and not the linked one.
                cancellationToken.ThrowIfCancellationRequested();
                if (!isWrite && abandon.IsCancellationRequested) continue;
                throw new CallFailedException(CallFailure.AnswerLost, "the node hangs, or has no leader", e) { Address = used?.Address };
            }
        }
    }
}
