using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// A distributed lock, read lock or semaphore slot that this process has acquired from <see cref="QuorumLocks"/>. Dispose it to release it.
/// </summary>
/// <remarks>
/// A paused process can resume and still believe that it holds the lock. To protect keys in the store, add <see cref="StillHeld"/> to each
/// transaction. Any other resource must get the <see cref="FencingToken"/> with each write, and reject a token that is lower than the
/// highest it has seen.
/// </remarks>
public sealed class QuorumLock : IAsyncDisposable
{
    private readonly LockSession _session;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenRegistration _lostRegistration;
    private readonly CancellationTokenRegistration _logRegistration;
    private int _isReleased;
    private string? _lossCause;

    internal QuorumLock(LockSession session, string name, ByteString key, long fencingToken)
    {
        (_session, Name, Key, FencingToken) = (session, name, key, fencingToken);
        _logRegistration = session.Lease.Lost.UnsafeRegister(static self => ((QuorumLock)self!).LogLoss(), this);
        _lostRegistration = session.Lease.CancelWhenLost(_lost);
        session.MarkHeld(key, ReportLoss);
    }

    /// <summary>The name of the lock.</summary>
    public string Name { get; }

    /// <summary>The fencing token: the revision at which this holder joined the lock's queue. It is higher for each new holder.</summary>
    /// <remarks>
    /// A semaphore or a read lock has several holders at once, whose tokens only reflect their order of arrival. Do not use those tokens
    /// for fencing.
    /// </remarks>
    public long FencingToken { get; }

    /// <summary>
    /// A condition for <c>StoreTransaction.When</c> that is true until this lock is released or lost in the cluster. It stays false
    /// afterwards, even if this process acquires the same name again. It also works for a read lock and a semaphore slot.
    /// </summary>
    public StoreCondition StillHeld => new(StoreCondition.CreatedAt(Key, FencingToken), StoreCondition.HasLease(Key, LeaseId));

    /// <summary>
    /// A token that is cancelled when the lock is released, or lost because the cluster is unreachable. Unless this process is paused,
    /// the token is cancelled before another process can acquire the lock. If another client deletes the lock's key or revokes its
    /// lease, the token is cancelled shortly afterwards.
    /// </summary>
    public CancellationToken Lost
    {
        get
        {
            CheckLease();
            return _lost.Token;
        }
    }

    /// <summary>Whether this process holds the lock. This is a local check that does not contact the cluster.</summary>
    public bool IsHeld => !Lost.IsCancellationRequested && Volatile.Read(ref _isReleased) == 0;

    internal string LossCause => _lossCause
        ?? (_session.Lease.IsValid ? "its key was deleted, or its lease was revoked" : _session.Lease.LossCause);

    internal ByteString Key { get; }

    internal long LeaseId => _session.Lease.Id;

    /// <summary>The timestamp at which the lock counts as lost unless its lease is renewed.</summary>
    internal long LostAt => _session.Lease.Deadlines.Lost;

    /// <summary>Releases the lock.</summary>
    /// <param name="cancellationToken">Cancels the wait. The lock is then released in the background.</param>
    /// <returns>True if the lock was still held; false if it had already been lost.</returns>
    /// <exception cref="InvalidOperationException">The lock has already been released.</exception>
    /// <exception cref="QuorumException">
    /// The cluster did not respond. The lock is released when the cluster is reachable again or when the lease expires.
    /// </exception>
    public Task<bool> ReleaseAsync(CancellationToken cancellationToken = default) => TryBeginRelease()
        ? ReleaseCoreAsync(cancellationToken)
        : throw new InvalidOperationException(
            $"The lock {Name} was already released. Release it once, or use DisposeAsync, which is idempotent.");

    /// <summary>Releases the lock if it is still held. If the cluster does not respond, the lock is released later.</summary>
    /// <returns>A task that completes when the lock is released.</returns>
    public async ValueTask DisposeAsync()
    {
        if (!TryBeginRelease()) return;
        try
        {
            await ReleaseCoreAsync(default).AnyContext();
        }
        catch (QuorumException)
        {
            // The session deletes the key later.
        }
    }

    /// <summary>Checks the clock, because a process that was paused can use the lock before the lease's timer fires.</summary>
    private void CheckLease()
    {
        if (!_session.Lease.IsValid) ReportLoss();
    }

    private void ReportLoss()
    {
        if (Volatile.Read(ref _isReleased) != 0) return;
        LogLoss();
        _session.Lease.SignalNow(_lost);
    }

    /// <summary>Logs the loss once, and remembers its cause.</summary>
    private void LogLoss()
    {
        if (Interlocked.CompareExchange(ref _lossCause, LossCause, null) is null) _session.LogLoss(Name, LossCause);
    }

    private bool TryBeginRelease() => Interlocked.Exchange(ref _isReleased, 1) == 0;

    private async Task<bool> ReleaseCoreAsync(CancellationToken cancellationToken)
    {
        ILockObserver.Current?.OnReleased(this);
        _logRegistration.Unregister();
        await _lostRegistration.DisposeAsync().AnyContext();
        var wasLost = _lost.IsCancellationRequested;

        // This marks the token before the next waiter can get the lock. The callbacks are not awaited, because one may wait for this call.
        _ = _lost.SignalAsync();
        var wasHeld = !wasLost && _session.Lease.IsValid && await _session.DeleteAsync(Key, cancellationToken).AnyContext();
        if (!wasHeld) LogLoss();
        return wasHeld;
    }
}
