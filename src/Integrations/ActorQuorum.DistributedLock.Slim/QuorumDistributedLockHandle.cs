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

    // DistributedLock's providers do not cancel a handle's token when it is disposed, so the handle cannot return the lock's own token.
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenRegistration _lostRegistration;
    private volatile bool _isDisposed;

    internal QuorumDistributedLockHandle(QuorumLock heldLock, bool isStrict)
    {
        _heldLock = heldLock;
        _releaseOnFinalize = isStrict ? new(heldLock) : null;
        _lostRegistration = heldLock.Lost.UnsafeRegister(static lost => ((CancellationTokenSource)lost!).Cancel(), _lost);
    }

    /// <inheritdoc cref="QuorumLock.FencingToken"/>
    public long FencingToken => _heldLock.FencingToken;

    /// <inheritdoc cref="QuorumLock.StillHeld"/>
    public StoreCondition StillHeld => _heldLock.StillHeld;

    /// <summary>
    /// A token that is cancelled when the lock is lost, like <see cref="QuorumLock.Lost"/>. Disposing the handle does not cancel it.
    /// </summary>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed && _releaseOnFinalize is not null, this);
            CheckLock();
            return _lost.Token;
        }
    }

    /// <summary>Releases the lock synchronously.</summary>
    public void Dispose() => Blocking.Run(async () =>
    {
        await DisposeAsync().ConfigureAwait(false);
        return true;
    });

    /// <inheritdoc cref="QuorumLock.DisposeAsync"/>
    public ValueTask DisposeAsync()
    {
        CheckLock();
        _isDisposed = true;
        _lostRegistration.Unregister();
        return _heldLock.DisposeAsync();
    }

    /// <summary>Reports a loss at once, because the callback of the lock's token runs on another thread and may be late.</summary>
    private void CheckLock()
    {
        if (!_heldLock.IsHeld && !_isDisposed) _ = _lost.CancelAsync();
    }

    /// <summary>A finalizer that releases the lock of an abandoned handle. Releasing a lock twice is harmless.</summary>
    private sealed class ReleaseOnFinalize(QuorumLock heldLock)
    {
        ~ReleaseOnFinalize() => _ = Task.Run(() => heldLock.DisposeAsync().AsTask());
    }
}
