using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>
/// Adapts one acquire function to the four methods that each interface of the DistributedLock library has: <c>Acquire</c> and
/// <c>TryAcquire</c>, both synchronous and asynchronous. The lock, semaphore and reader-writer lock adapters share it.
/// </summary>
/// <param name="description">Names the lock in an error, such as <c>The semaphore exports</c>.</param>
/// <param name="isStrict">See <see cref="QuorumDistributedLockProvider.IsStrict"/>.</param>
/// <param name="tryAcquire">Acquires the lock, or returns null after the given timeout.</param>
internal class Acquisition(string description, bool isStrict, Func<TimeSpan, CancellationToken, Task<QuorumLock?>> tryAcquire)
{
    public Task<QuorumDistributedLockHandle?> TryAcquireHandleAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        ValidateTimeout(timeout);
        return TryAcquireCoreAsync(timeout, cancellationToken);
    }

    public Task<QuorumDistributedLockHandle> AcquireHandleAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        ThrowIfTimedOutAsync(TryAcquireHandleAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), timeout);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        AsInterfaceAsync(TryAcquireHandleAsync(timeout, cancellationToken));

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        AsInterfaceAsync(AcquireHandleAsync(timeout, cancellationToken)!)!;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Run(() => TryAcquireHandleAsync(timeout, cancellationToken));

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Run(() => AcquireHandleAsync(timeout, cancellationToken));

    private static async ValueTask<IDistributedSynchronizationHandle?> AsInterfaceAsync(Task<QuorumDistributedLockHandle?> acquiring) =>
        await acquiring.ConfigureAwait(false);

    /// <summary>Validates the timeout in strict mode. It throws synchronously, as DistributedLock's own providers do.</summary>
    private void ValidateTimeout(TimeSpan timeout)
    {
        if (!isStrict || timeout == Timeout.InfiniteTimeSpan || timeout.TotalMilliseconds is >= 0 and <= int.MaxValue) return;
        throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use a timeout from 0 to 24 days, or Timeout.InfiniteTimeSpan.");
    }

    private async Task<QuorumDistributedLockHandle?> TryAcquireCoreAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await tryAcquire(timeout, cancellationToken).ConfigureAwait(false) is { } held ? new(held, isStrict) : null;

    private async Task<QuorumDistributedLockHandle> ThrowIfTimedOutAsync(Task<QuorumDistributedLockHandle?> acquiring, TimeSpan? timeout) =>
        await acquiring.ConfigureAwait(false) ?? throw new TimeoutException($"{description} could not be acquired within {timeout}.");
}
