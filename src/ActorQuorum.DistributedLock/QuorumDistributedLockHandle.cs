using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>A lock that this process holds until the handle is disposed.</summary>
public sealed class QuorumDistributedLockHandle : IDistributedSynchronizationHandle
{
    private readonly QuorumLock _held;

    internal QuorumDistributedLockHandle(QuorumLock held) => _held = held;

    /// <inheritdoc cref="QuorumLock.FencingToken"/>
    public long FencingToken => _held.FencingToken;

    /// <inheritdoc cref="QuorumLock.Lost"/>
    public CancellationToken HandleLostToken => _held.Lost;

    /// <summary>Releases the lock synchronously.</summary>
    public void Dispose() => Blocking.Run(async () =>
    {
        await _held.DisposeAsync().ConfigureAwait(false);
        return true;
    });

    /// <inheritdoc cref="QuorumLock.DisposeAsync"/>
    public ValueTask DisposeAsync() => _held.DisposeAsync();
}
