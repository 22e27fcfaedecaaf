using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>A distributed lock that at most one client of the cluster can hold at a time.</summary>
public sealed class QuorumDistributedLock : IDistributedLock
{
    private readonly QuorumLocks _locks;
    private readonly string _validName;

    internal QuorumDistributedLock(QuorumLocks locks, string name) => (_locks, Name, _validName) = (locks, name, LockName.ToValid(name));

    /// <summary>The name of the lock.</summary>
    public string Name { get; }

    /// <summary>Waits until the lock is free, and acquires it.</summary>
    /// <param name="timeout">How long to wait for the lock, or null to wait indefinitely.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The handle. Dispose it to release the lock.</returns>
    /// <exception cref="TimeoutException">The lock did not become free within the timeout.</exception>
    /// <exception cref="QuorumException">The cluster did not answer. The lock is not held.</exception>
    public async ValueTask<QuorumDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock {Name} could not be acquired within {timeout}.");

    /// <summary>Acquires the lock if it is free or becomes free within the timeout.</summary>
    /// <param name="timeout">How long to wait for the lock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A handle that releases the lock when disposed, or null if the lock did not become free.</returns>
    /// <exception cref="QuorumException">The cluster did not answer. The lock is not held.</exception>
    public async ValueTask<QuorumDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await _locks.TryAcquireAsync(_validName, timeout, cancellationToken).ConfigureAwait(false) is { } held ? new(held) : null;

    /// <summary>The same as <see cref="AcquireAsync"/>, but blocks the thread.</summary>
    /// <inheritdoc cref="AcquireAsync"/>
    public QuorumDistributedLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => AcquireAsync(timeout, cancellationToken).AsTask());

    /// <summary>The same as <see cref="TryAcquireAsync"/>, but blocks the thread.</summary>
    /// <inheritdoc cref="TryAcquireAsync"/>
    public QuorumDistributedLockHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => TryAcquireAsync(timeout, cancellationToken).AsTask());

    IDistributedSynchronizationHandle IDistributedLock.Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Acquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryAcquire(timeout, cancellationToken);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);
}
