using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>Creates locks for programs that use <see cref="IDistributedLockProvider"/>.</summary>
/// <param name="locks">The underlying lock manager. Disposing it releases all locks.</param>
public sealed class QuorumDistributedLockProvider(QuorumLocks locks) : IDistributedLockProvider
{
    /// <summary>Creates a lock object without acquiring it or contacting the cluster.</summary>
    /// <param name="name">The name of the lock, with at most <see cref="QuorumLocks.MaxNameBytes"/> bytes in UTF-8.</param>
    /// <returns>The lock.</returns>
    public QuorumDistributedLock CreateLock(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(locks, name);
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
