using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>Creates locks for applications that use DistributedLock. Each handle is a <see cref="QuorumDistributedLockHandle"/>.</summary>
/// <param name="locks">The underlying lock manager. Disposing it releases all locks.</param>
public sealed class QuorumDistributedLockProvider(QuorumLocks locks)
    : IDistributedLockProvider, IDistributedSemaphoreProvider, IDistributedReaderWriterLockProvider
{
    /// <summary>Whether the locks follow three further rules of DistributedLock's own providers. The default is false.</summary>
    /// <remarks>
    /// A handle that is garbage-collected releases its lock. <c>HandleLostToken</c> throws after the handle is disposed. A timeout that is
    /// negative, or longer than <see cref="int.MaxValue"/> milliseconds, throws at once.
    /// </remarks>
    public bool IsStrict { get; init; }

    /// <summary>Creates a lock object without acquiring it or contacting the cluster.</summary>
    /// <param name="name">The name of the lock. It can be any string, and no character has a special meaning.</param>
    /// <returns>The lock.</returns>
    public QuorumDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new(locks, name, IsStrict);
    }

    /// <summary>Creates a semaphore without acquiring it. Its slots are granted in the order of arrival.</summary>
    /// <param name="name">The name. It can be any string that no lock uses.</param>
    /// <param name="maxCount">
    /// The number of slots. If an earlier holder or waiter has passed a lower number, the lower number applies.
    /// </param>
    /// <returns>The semaphore.</returns>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        return new QuorumSemaphore(locks, name, maxCount, IsStrict);
    }

    /// <summary>Creates a reader-writer lock without acquiring it. A waiting writer blocks later readers.</summary>
    /// <param name="name">The name. It can be any string. The plain lock of that name is the write lock.</param>
    /// <returns>The lock.</returns>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new QuorumReaderWriterLock(locks, name, IsStrict);
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
