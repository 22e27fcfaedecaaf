using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>A distributed lock that at most one client of the cluster can hold at a time.</summary>
public sealed class QuorumDistributedLock : IDistributedLock
{
    private readonly Acquisition _lock;

    internal QuorumDistributedLock(QuorumLocks locks, string name, bool isStrict)
    {
        Name = name;
        _lock = new($"The lock {name}", isStrict, (wait, stop) => locks.TryAcquireAsync(LockName.ToValid(name), wait, stop));
    }

    /// <summary>The name of the lock.</summary>
    public string Name { get; }

    /// <summary>Waits until the lock is free, and acquires it.</summary>
    /// <param name="timeout">How long to wait for the lock, or null to wait indefinitely.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The handle. Dispose it to release the lock.</returns>
    /// <exception cref="TimeoutException">The lock did not become free within the timeout.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public ValueTask<QuorumDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        new(_lock.AcquireHandleAsync(timeout, cancellationToken));

    /// <summary>Acquires the lock if it is free or becomes free within the timeout.</summary>
    /// <param name="timeout">How long to wait for the lock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A handle that releases the lock when disposed, or null if the lock did not become free.</returns>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public ValueTask<QuorumDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(_lock.TryAcquireHandleAsync(timeout, cancellationToken));

    /// <summary>The same as <see cref="AcquireAsync"/>, but blocks the thread.</summary>
    /// <inheritdoc cref="AcquireAsync"/>
    public QuorumDistributedLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => _lock.AcquireHandleAsync(timeout, cancellationToken));

    /// <summary>The same as <see cref="TryAcquireAsync"/>, but blocks the thread.</summary>
    /// <inheritdoc cref="TryAcquireAsync"/>
    public QuorumDistributedLockHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => _lock.TryAcquireHandleAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle IDistributedLock.Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Acquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryAcquire(timeout, cancellationToken);

    ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        _lock.AcquireAsync(timeout, cancellationToken);

    ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        _lock.TryAcquireAsync(timeout, cancellationToken);
}
