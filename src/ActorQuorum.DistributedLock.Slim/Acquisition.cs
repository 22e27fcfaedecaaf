using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>Gives one way to take a lock the four forms that DistributedLock's interfaces have for each.</summary>
/// <param name="description">Names the lock in an error, such as <c>The semaphore exports</c>.</param>
/// <param name="tryAcquire">Waits for a limited time.</param>
internal sealed class Acquisition(string description, Func<TimeSpan, CancellationToken, Task<QuorumLock?>> tryAcquire)
{
    public async ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await tryAcquire(timeout, cancellationToken).ConfigureAwait(false) is { } held ? new QuorumDistributedLockHandle(held) : null;

    public async ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"{description} could not be acquired within {timeout}.");

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Run(() => TryAcquireAsync(timeout, cancellationToken).AsTask());

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Run(() => AcquireAsync(timeout, cancellationToken).AsTask());
}
