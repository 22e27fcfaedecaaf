using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>A lock that this process holds until the handle is disposed.</summary>
public sealed class QuorumDistributedLockHandle : IDistributedSynchronizationHandle
{
    private readonly QuorumLock _heldLock;

    internal QuorumDistributedLockHandle(QuorumLock heldLock) => _heldLock = heldLock;

    /// <inheritdoc cref="QuorumLock.FencingToken"/>
    public long FencingToken => _heldLock.FencingToken;

    /// <inheritdoc cref="QuorumLock.Lost"/>
    public CancellationToken HandleLostToken => _heldLock.Lost;

    /// <summary>Releases the lock synchronously.</summary>
    public void Dispose() => Blocking.Run(async () =>
    {
        await _heldLock.DisposeAsync().ConfigureAwait(false);
        return true;
    });

    /// <inheritdoc cref="QuorumLock.DisposeAsync"/>
    public ValueTask DisposeAsync() => _heldLock.DisposeAsync();
}
