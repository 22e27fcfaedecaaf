using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Distributed locks, granted in the order that requests reach the leader. All locks of an instance share one lease, so 1,000 locks need
/// no more keep-alives than a single lock. The locks are compatible with <c>aq lock</c> and <c>etcdctl lock</c>.
/// </summary>
/// <remarks>
/// Create one instance for the whole application. Locks are not reentrant, so a second request for the same name waits even in the process
/// that holds the lock. The locks <c>a</c> and <c>a/b</c> are independent, and a data key such as <c>a/1</c> does not block the lock
/// <c>a</c>.
/// </remarks>
public sealed class QuorumLocks : IAsyncDisposable, IDisposable
{
    /// <summary>The maximum length of a lock name, in UTF-8 bytes.</summary>
    public const int MaxNameBytes = 1024;

    private readonly QuorumStore _store;
    private readonly QuorumLockOptions _options;
    private readonly LockQueue _queue;
    private readonly Lock _gate = new();
    private Task<LockSession>? _session;
    private bool _isDisposed;

    /// <summary>Initializes a new instance. The lease is requested when the first lock is acquired.</summary>
    /// <param name="store">The cluster's key-value store.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    public QuorumLocks(QuorumStore store, QuorumLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        _store = store;
        _options = (options ?? new()).ForCurrentProcess();
        _queue = new(store);
        Acquirer = new(store, _queue, _options, GetSessionAsync);
    }

    /// <inheritdoc cref="IStoreGateway.Term"/>
    internal long Term => _store.Term;

    private LockSession? CurrentSession => Volatile.Read(ref _session) is { IsCompletedSuccessfully: true } started ? started.Result : null;

    internal LockAcquirer Acquirer { get; }

    internal TimeSpan TimeToLive => _options.TimeToLive;

    /// <summary>Acquires a lock, waiting until it is free. The call also waits while the cluster is overloaded.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public async Task<QuorumLock> AcquireAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <summary>Tries to acquire a lock within the specified time.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="wait">
    /// How long to wait for the lock to become free. With the default of zero, the call does not wait. Requests to the cluster have a
    /// separate timeout, so the call can take longer if a node hangs.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock, or null if it did not become free in time. Dispose the lock to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. The lock is not held.</exception>
    public Task<QuorumLock?> TryAcquireAsync(string name, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, LockSharing.Exclusive, wait, cancellationToken);

    /// <summary>Acquires a read lock, which is shared with other readers. <see cref="AcquireAsync"/> acquires the write lock.</summary>
    /// <remarks>A reader waits for the writers that came before it, even if those writers are still waiting.</remarks>
    /// <inheritdoc cref="AcquireAsync"/>
    public async Task<QuorumLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireReadAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <inheritdoc cref="TryAcquireAsync(string, TimeSpan, CancellationToken)"/>
    /// <summary>Tries to acquire a read lock within the specified time. See <see cref="AcquireReadAsync"/>.</summary>
    public Task<QuorumLock?> TryAcquireReadAsync(string name, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(name, LockSharing.AmongReaders, wait, cancellationToken);

    /// <summary>Acquires a slot of a semaphore, waiting until one is free.</summary>
    /// <param name="name">The name of the semaphore.</param>
    /// <param name="maxCount">
    /// The number of slots. If an earlier holder or waiter has passed a lower number, the lower number applies.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The slot. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long, or the number of slots is not positive.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. No slot is held.</exception>
    public async Task<QuorumLock> AcquireSemaphoreAsync(string name, int maxCount, CancellationToken cancellationToken = default) =>
        (await TryAcquireSemaphoreAsync(name, maxCount, Timeout.InfiniteTimeSpan, cancellationToken).AnyContext())!;

    /// <summary>Tries to acquire a slot of a semaphore within the specified time.</summary>
    /// <param name="name">The name of the semaphore.</param>
    /// <param name="maxCount">
    /// The number of slots. If an earlier holder or waiter has passed a lower number, the lower number applies.
    /// </param>
    /// <param name="wait">How long to wait for a free slot.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The slot, or null if none became free in time. Dispose it to release it.</returns>
    /// <exception cref="ArgumentException">The name is empty or too long, or the number of slots is not positive.</exception>
    /// <exception cref="QuorumException">The cluster did not respond. No slot is held.</exception>
    public Task<QuorumLock?> TryAcquireSemaphoreAsync(
        string name, int maxCount, TimeSpan wait = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        return TryAcquireAsync(name, new LockSharing(maxCount, IsReader: false), wait, cancellationToken);
    }

    /// <summary>
    /// Finds the lease of a lock's holder. The lock is reported as free if the first key in the queue belongs to this process but is not
    /// marked as held. Such a key is either still being acquired, or was left by a failed request and will be deleted.
    /// </summary>
    /// <returns>The lease; null if the lock is free.</returns>
    /// <exception cref="QuorumException">The cluster did not respond.</exception>
    internal async Task<Stores.LeaseStatus?> FindHolderAsync(string name, CancellationToken cancellationToken)
    {
        var (first, _, _) = await new LockQueueScanner(_store).FindFirstAsync(ByteString.CopyFromUtf8(name), cancellationToken)
            .AnyContext();
        if (first is null) return null;
        if (CurrentSession is { } own && own.Lease.Id == first.Lease && !own.IsHeld(first.Key)) return null;
        return await _store.Leases.GetAsync(first.Lease, cancellationToken).AnyContext();
    }

    /// <summary>Releases all locks.</summary>
    /// <returns>A task that completes when the locks are released.</returns>
    public async ValueTask DisposeAsync()
    {
        Task<LockSession>? last;
        lock (_gate) (last, _session, _isDisposed) = (_session, null, true);
        _queue.Dispose();
        if (last is null) return;
        await ((Task)last).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (last.IsCompletedSuccessfully) await (await last.AnyContext()).DisposeAsync().AnyContext();
    }

    /// <summary>Releases all locks, blocking the calling thread. Prefer <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => Scheduler.Dispose(this);

    private Task<QuorumLock?> TryAcquireAsync(string name, LockSharing sharing, TimeSpan wait, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (wait < TimeSpan.Zero && wait != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(nameof(wait), wait, "The time to wait cannot be negative.");

        var bytes = ByteString.CopyFromUtf8(name);
        if (bytes.Length > MaxNameBytes)
        {
            throw new ArgumentException(
                $"A lock name can have at most {MaxNameBytes} bytes in UTF-8, but this one has {bytes.Length}: {name[..40]}...",
                nameof(name));
        }

        var observe = ILockObserver.Current?.OnRequested(name);
        var acquiring = Acquirer.AcquireAsync(name, bytes, sharing, wait, cancellationToken);
        observe?.Invoke(acquiring);
        return acquiring;
    }

    /// <summary>Returns the current session, or starts a new one if it was closed or its lease was lost.</summary>
    internal Task<LockSession> GetSessionAsync()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_session is { IsCompleted: false } or { IsCompletedSuccessfully: true, Result.IsOpen: true }) return _session;
            return _session = LockSession.StartAsync(_store, _options);
        }
    }
}
