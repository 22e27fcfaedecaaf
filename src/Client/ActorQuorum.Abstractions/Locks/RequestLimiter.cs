using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>
/// Limits how many requests are in flight, and starts the others in order of arrival. A burst, for example of a lock's waiters, would
/// otherwise use up the connection's streams and the node's pending requests, so that a holder could neither renew nor release its lock.
/// Unlike <see cref="SemaphoreSlim"/>, this semaphore also works in the deterministic simulation.
/// </summary>
internal sealed class RequestLimiter(int maxRequests = RequestLimiter.DefaultMaxRequests)
{
    public const int DefaultMaxRequests = 256;

    private readonly Lock _gate = new();
    private readonly LinkedList<TaskCompletionSource<bool>> _waiting = [];
    private int _running;

    /// <summary>Waits for a permit, which the caller must dispose once when its requests have ended.</summary>
    /// <param name="bypass">Ends the wait with a permit that does not count toward the limit.</param>
    /// <param name="cancellationToken">Ends the wait with an exception.</param>
    public async ValueTask<Permit> EnterAsync(CancellationToken bypass, CancellationToken cancellationToken)
    {
        LinkedListNode<TaskCompletionSource<bool>> entry;
        lock (_gate)
        {
            if (_running < maxRequests)
            {
                _running++;
                return new(this);
            }

            entry = _waiting.AddLast(new TaskCompletionSource<bool>(Scheduler.ContinueLater));
        }

        using var bypassRegistration = bypass.UnsafeRegister(Withdraw, entry);
        using var cancelRegistration = cancellationToken.UnsafeRegister(Withdraw, entry);
        if (await entry.Value.Task.AnyContext()) return new(this);
        cancellationToken.ThrowIfCancellationRequested();
        return default;
    }

    private void Withdraw(object? state)
    {
        var entry = (LinkedListNode<TaskCompletionSource<bool>>)state!;
        lock (_gate)
        {
            if (entry.List is null) return;
            _waiting.Remove(entry);
        }

        entry.Value.SetResult(false);
    }

    private void Exit()
    {
        TaskCompletionSource<bool>? next;
        lock (_gate)
        {
            next = _waiting.First?.Value;
            if (next is null) _running--;
            else _waiting.RemoveFirst();
        }

        next?.SetResult(true);
    }

    internal readonly struct Permit(RequestLimiter? limiter) : IDisposable
    {
        public void Dispose() => limiter?.Exit();
    }
}
