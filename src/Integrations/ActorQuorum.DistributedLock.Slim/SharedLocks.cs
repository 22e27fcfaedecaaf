using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>
/// Implements the DistributedLock library's semaphore interface with a semaphore of <see cref="QuorumLocks"/>.
/// <see cref="QuorumDistributedLockProvider"/> creates it.
/// </summary>
internal sealed class QuorumSemaphore(QuorumLocks locks, string name, int maxCount, bool isStrict)
    : Acquisition(
        $"The semaphore {name}", isStrict, (wait, stop) => locks.TryAcquireSemaphoreAsync(LockName.ToValid(name), maxCount, wait, stop)),
        IDistributedSemaphore
{
    public string Name { get; } = name;

    public int MaxCount { get; } = maxCount;
}

/// <summary>
/// Implements the DistributedLock library's reader-writer lock interface with <see cref="QuorumLocks"/>. The write lock is the exclusive
/// lock of the same name, so a holder of that exclusive lock also blocks readers.
/// </summary>
internal sealed class QuorumReaderWriterLock(QuorumLocks locks, string name, bool isStrict) : IDistributedReaderWriterLock
{
    private readonly Acquisition _read =
        new($"The read lock {name}", isStrict, (wait, stop) => locks.TryAcquireReadAsync(LockName.ToValid(name), wait, stop));

    private readonly Acquisition _write =
        new($"The write lock {name}", isStrict, (wait, stop) => locks.TryAcquireAsync(LockName.ToValid(name), wait, stop));

    public string Name => name;

    public IDistributedSynchronizationHandle AcquireReadLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _read.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireReadLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _read.AcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle? TryAcquireReadLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        _read.TryAcquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireReadLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _read.TryAcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle AcquireWriteLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _write.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireWriteLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _write.AcquireAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle? TryAcquireWriteLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        _write.TryAcquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireWriteLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _write.TryAcquireAsync(timeout, cancellationToken);
}
