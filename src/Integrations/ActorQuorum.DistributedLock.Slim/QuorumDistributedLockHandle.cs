using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.DistributedLock;

/// <summary>A lock that this process holds until the handle is disposed.</summary>
public sealed class QuorumDistributedLockHandle : IDistributedSynchronizationHandle
{
    private readonly QuorumLock _heldLock;

    /// <summary>
    /// Releases the lock if this handle is garbage-collected. Null unless <see cref="QuorumDistributedLockProvider.IsStrict"/> is set.
    /// </summary>
    private readonly ReleaseOnFinalize? _releaseOnFinalize;
    private volatile bool _isDisposed;

    internal QuorumDistributedLockHandle(QuorumLock heldLock, bool isStrict)
    {
        _heldLock = heldLock;
        _releaseOnFinalize = isStrict ? new(heldLock) : null;
    }

    /// <inheritdoc cref="QuorumLock.FencingToken"/>
    public long FencingToken => _heldLock.FencingToken;

    /// <inheritdoc cref="QuorumLock.Lost"/>
    public CancellationToken HandleLostToken =>
        _isDisposed && _releaseOnFinalize is not null ? throw new ObjectDisposedException(GetType().Name) : _heldLock.Lost;

    /// <summary>Releases the lock synchronously.</summary>
    public void Dispose() => Blocking.Run(async () =>
    {
        await DisposeAsync().ConfigureAwait(false);
        return true;
    });

    /// <inheritdoc cref="QuorumLock.DisposeAsync"/>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        return _heldLock.DisposeAsync();
    }

    /// <summary>A finalizer that releases the lock of an abandoned handle. Releasing a lock twice is harmless.</summary>
    private sealed class ReleaseOnFinalize(QuorumLock heldLock)
    {
        ~ReleaseOnFinalize() => _ = Task.Run(() => heldLock.DisposeAsync().AsTask());
    }
}
