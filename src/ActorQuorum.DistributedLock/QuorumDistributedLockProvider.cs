using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>Creates locks for programs that use <see cref="IDistributedLockProvider"/>.</summary>
/// <param name="locks">The underlying lock manager. Disposing it releases all locks.</param>
public sealed class QuorumDistributedLockProvider(QuorumLocks locks) : IDistributedLockProvider
{
    /// <summary>Creates a lock object without acquiring it or contacting the cluster.</summary>
    /// <param name="name">The name of the lock. It can be any string, and no character has a special meaning.</param>
    /// <returns>The lock.</returns>
    public QuorumDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new(locks, name);
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
