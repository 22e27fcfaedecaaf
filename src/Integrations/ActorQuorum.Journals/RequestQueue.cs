using ActorQuorum.Etcd;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals;

/// <summary>
/// Limits the number and size of the concurrent requests that an application's journals, snapshot stores and queries send to a cluster, so
/// that a burst waits in the client instead of overloading a node.
/// </summary>
/// <remarks>
/// Urgent requests (writes and recoveries, which block an actor) have their own queue, and the two queues are served alternately. A request
/// that an overloaded node rejects is retried with linear backoff. When one request finds that the cluster has no reachable leader, all
/// waiting requests fail too.
/// </remarks>
internal sealed class RequestQueue
{
    public const int MaxRunning = 128;

    /// <summary>
    /// The limit on the size of waiting requests. Urgent requests may exceed it, because the <see cref="WriteBatcher"/> and Akka already
    /// limit them.
    /// </summary>
    public const long MaxWaitingBytes = 512 << 20;

    private const long MaxRunningBytes = 4 << 20;
    private const int OverheadBytes = 1 << 10;

    /// <summary>Gives about ten seconds of retries against a node that other applications are overloading.</summary>
    private const int MaxAttempts = 45;

    private static readonly TimeSpan s_pauseStep = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<Waiter> _urgent = new();
    private readonly Queue<Waiter> _others = new();
    private bool _wasUrgent;
    private int _running;
    private long _runningBytes;
    private long _waitingBytes;

    /// <summary>Returns a view of <paramref name="store"/> whose commands and queries go through this queue.</summary>
    public QuorumStore Open(QuorumStore store, bool isUrgent) =>
        store.WithGatewayDecorator(inner => new QueuedGateway(this, inner, isUrgent));

    private static async Task<CommandResult> RetryWhileOverloadedAsync(Func<Task<CommandResult>> send, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                cancellationToken.ThrowIfCancellationRequested();
                var result = await send().AnyContext();
                if (result.Error != EtcdErrors.NoMemory || attempt == MaxAttempts) return result;
            }
            catch (QuorumException e) when (e.Error == QuorumError.Overloaded && attempt < MaxAttempts)
            {
                // A rejected request had no effect, so it is safe to retry.
            }

            await Task.Delay(attempt * s_pauseStep, Scheduler.Time, cancellationToken).AnyContext();
        }
    }

    private async Task<CommandResult> SendAsync(
        bool isUrgent, StoreRequest request, Func<Task<CommandResult>> send, CancellationToken cancellation)
    {
        var waiter = new Waiter(OverheadBytes + request.Message.Length);
        lock (_gate)
        {
            if (!isUrgent && _waitingBytes + waiter.SizeBytes > MaxWaitingBytes)
                throw new QuorumException(QuorumError.Overloaded, $"{MaxWaitingBytes >> 20} MiB of requests are waiting. Reduce the load");
            (isUrgent ? _urgent : _others).Enqueue(waiter);
            _waitingBytes += waiter.SizeBytes;
            StartNext();
        }

        using (cancellation.UnsafeRegister(static (waiting, token) => ((Waiter)waiting!).TrySetCanceled(token), waiter))
            await waiter.Task.AnyContext();
        try
        {
            return await RetryWhileOverloadedAsync(send, cancellation).AnyContext();
        }
        catch (QuorumException e) when (e.Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable)
        {
            FailWaiting(e);
            throw;
        }
        finally
        {
            lock (_gate)
            {
                _running--;
                _runningBytes -= waiter.SizeBytes;
                StartNext();
            }
        }
    }

    private void StartNext()
    {
        while (_running < MaxRunning && _runningBytes < MaxRunningBytes && _urgent.Count + _others.Count > 0)
        {
            _wasUrgent = _others.Count == 0 || (_urgent.Count > 0 && !_wasUrgent);
            var next = (_wasUrgent ? _urgent : _others).Dequeue();
            _waitingBytes -= next.SizeBytes;
            if (next.TrySetResult())
            {
                _running++;
                _runningBytes += next.SizeBytes;
            }
        }
    }

    private void FailWaiting(QuorumException cause)
    {
        lock (_gate)
        {
            while (_urgent.TryDequeue(out var next) || _others.TryDequeue(out next))
                next.TrySetException(new QuorumException(cause.Error, cause.Message));
            _waitingBytes = 0;
        }
    }

    private sealed class Waiter(long sizeBytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long SizeBytes => sizeBytes;
    }

    private sealed class QueuedGateway(RequestQueue queue, IStoreGateway inner, bool isUrgent) : GatewayDecorator(inner)
    {
        public override Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            queue.SendAsync(isUrgent, command, () => base.ProposeAsync(command, cancellationToken), cancellationToken);

        public override Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            queue.SendAsync(isUrgent, query, () => base.QueryAsync(query, consistency, cancellationToken), cancellationToken);
    }
}
