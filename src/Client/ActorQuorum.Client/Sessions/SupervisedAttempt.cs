using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// One attempt of a retryable call, with health checks and request hedging in case its node hangs or has lost its leader.
/// </summary>
/// <remarks>
/// If there is no response after a second, two things run beside the call:
/// <list type="number">
/// <item>The endpoint's health is checked. If it fails while another endpoint passes, the attempt fails, so that the call moves
/// there.</item>
/// <item>A passing check may have reached another node behind the same load balancer, so the call can still be stuck, or merely slow. It
/// therefore keeps running while hedged copies are sent to the same address, and the first response wins.</item>
/// </list>
/// Hedging stops once a response begins to arrive, because copies of a large response would compete for a slow link.
/// </remarks>
internal sealed class SupervisedAttempt<T>(
    Session session, Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules)
{
    /// <summary>
    /// The number of hedged copies in flight. A further copy replaces the oldest, which may be stuck at the same node as the original.
    /// </summary>
    private const int MaxHedges = 2;

    /// <summary>At an address that is not known to have several nodes, hedging starts only after this fraction of the timeout.</summary>
    private const double UncertainHedgeFraction = 0.2;

    /// <summary>The time without a response after which the health checks and hedging begin.</summary>
    private static readonly TimeSpan s_supervisionDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan s_minHedgeInterval = TimeSpan.FromMilliseconds(500);

    private readonly int _generation = endpoint.Link.Generation;
    private readonly bool _knewNode = endpoint.Health.KnowsNode;
    private readonly ClusterEpoch _epoch = session.Home.Epoch;
    private volatile AsyncUnaryCall<T>? _original;
    private volatile bool _hasPassedCheck;

    /// <summary>The hedged copies that were sent, except for those that are known to have had no effect.</summary>
    private int _copiesInDoubt;

    private bool IsResponseArriving => _original?.ResponseHeadersAsync.IsCompletedSuccessfully == true;

    /// <summary>
    /// Whether a copy may be sent. A read always may. A write may not once the client has switched to another cluster (which ends the
    /// epoch), because it could then take effect in both.
    /// </summary>
    private bool IsSafeToHedge => rules.RetryMode == RetryMode.Idempotent || !_epoch.HasEnded;

    /// <summary>Runs the attempt, and returns the first response.</summary>
    /// <exception cref="CallFailedException">The attempt has failed, or was abandoned in favour of another endpoint.</exception>
    public async Task<T> RunAsync(CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var call = endpoint.CallAsync((target, options) => _original = start(target, options), rules.Deadline.Remaining, ended.Token);
        await ((Task)call).WaitAsync(s_supervisionDelay, Scheduler.Time, CancellationToken.None)
            .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            return await (call.IsCompleted ? call : SuperviseAsync(call, ended)).AnyContext();
        }
        catch (OperationCanceledException)
        {
            // The exception must name the caller's token, and not the linked one.
            cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }

    private async Task<T> SuperviseAsync(Task<T> call, CancellationTokenSource ended)
    {
        var outcome = new TaskCompletionSource<T>(Scheduler.ContinueLater);
        var helpers = Task.WhenAll(CheckAsync(outcome, ended.Token), SendHedgesAsync(outcome, ended.Token));
        var first = await Task.WhenAny(call, outcome.Task).AnyContext();
        await ended.SignalAsync().AnyContext();
        await Task.WhenAll(call, helpers).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            return await first.AnyContext();
        }
        catch (Exception e) when (Volatile.Read(ref _copiesInDoubt) > 0 && rules.RetryMode == RetryMode.Deduplicated
            && e is CallFailedException { IsFromStateMachine: false } or ObjectDisposedException)
        {
            // The outcome is unknown, because a hedged copy may have taken effect despite this error.
            throw endpoint.CreateException(CallFailure.ResponseLost, e.Message, e);
        }
    }

    /// <summary>Fails the attempt as soon as only other endpoints are healthy.</summary>
    private async Task CheckAsync(TaskCompletionSource<T> outcome, CancellationToken ended)
    {
        var backoff = Backoff.Quick();
        while (!await ShouldFailOverAsync().WaitAsync(ended).AnyContext())
            await Task.Delay(_hasPassedCheck ? s_supervisionDelay : backoff.Next(), Scheduler.Time, ended).AnyContext();
        outcome.TrySetException(endpoint.CreateException(CallFailure.ResponseLost, "the node is unresponsive or has no leader"));
    }

    private async Task<bool> ShouldFailOverAsync()
    {
        _hasPassedCheck = await endpoint.Health.CheckAsync().AnyContext();
        if (_hasPassedCheck) return false;
        var others = session.Endpoints.Where(other => other != endpoint).Select(other => other.Health.CheckAsync());
        return (await Task.WhenAll(others).AnyContext()).Contains(true);
    }

    private async Task SendHedgesAsync(TaskCompletionSource<T> outcome, CancellationToken ended)
    {
        if (rules.Supervision != Supervision.Hedges) return;
        Queue<CancellationTokenSource> copies = [];
        while (!ended.IsCancellationRequested)
        {
            var pause = s_minHedgeInterval / 4;
            if (IsSafeToHedge && !IsResponseArriving && MayReachAnotherNode() && session.TryBeginHedge())
            {
                if (copies.Count == MaxHedges) await copies.Dequeue().SignalAndDisposeAsync().AnyContext();
                var copy = new CancellationTokenSource();
                copies.Enqueue(copy);
                _ = SendHedgeAsync(outcome, copy.Token);

                // Later copies get more time, in case the link is slow.
                pause = TimeSpan.FromTicks(Math.Max(s_minHedgeInterval.Ticks, rules.Deadline.Elapsed.Ticks / 4));
            }

            await Task.Delay(pause, Scheduler.Time, ended).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        foreach (var copy in copies) await copy.SignalAndDisposeAsync().AnyContext();
    }

    /// <summary>
    /// Whether a copy could reach a different node than the stuck call. That is so if several nodes are known behind the address. It is
    /// also possible if a health check has passed but may have reached another node, because no node was identified when the call began, or
    /// the connection was replaced since. In that uncertain case, hedging waits for <see cref="UncertainHedgeFraction"/> of the timeout.
    /// </summary>
    private bool MayReachAnotherNode()
    {
        var isInDoubt = !_knewNode || _generation != endpoint.Link.Generation;
        var hasWaited = rules.Deadline.Elapsed >= rules.Deadline.Timeout * UncertainHedgeFraction;
        return endpoint.Health.HasSeveralNodes || (isInDoubt && hasWaited && _hasPassedCheck);
    }

    private async Task SendHedgeAsync(TaskCompletionSource<T> outcome, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _copiesInDoubt);
        try
        {
            endpoint.Login?.AbandonSlowAttempt(endpoint.Calls);
            outcome.TrySetResult(await endpoint.CallAsync(StartCopy, rules.Deadline.Remaining, cancellationToken).AnyContext());
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.NotSent or CallFailure.NotAccepted)
        {
            Interlocked.Decrement(ref _copiesInDoubt);
        }
        catch (CallFailedException e) when (e.Failure == CallFailure.Rejected && !IsDueToOriginal(e))
        {
            outcome.TrySetException(e);
        }
        catch (Exception e) when (e is CallFailedException or OperationCanceledException or ObjectDisposedException)
        {
            // The original call or another copy can still get a response.
        }
        finally
        {
            session.EndHedge();
        }
    }

    /// <summary>
    /// A node without a leader must reject the copy of a write at once. If it held the copy, the client would have to cancel it later, and
    /// could not know that the write had no effect.
    /// </summary>
    private AsyncUnaryCall<T> StartCopy(Endpoint target, CallOptions options) =>
        start(target, rules.RetryMode == RetryMode.Deduplicated ? options.WithHeaders(WatchProtocol.RequireLeader) : options);

    /// <summary>
    /// Whether a copy was rejected only because of the original call, in which case the rejection is ignored. The original may have used up
    /// the node's capacity, or may have succeeded with a result too large to be stored for its duplicates.
    /// </summary>
    private static bool IsDueToOriginal(CallFailedException e) =>
        e.Status?.StatusCode == StatusCode.ResourceExhausted || e.Code == ErrorCode.TookEffect;
}
