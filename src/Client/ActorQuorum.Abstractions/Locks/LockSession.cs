using System.Diagnostics;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The lease that the locks of a <see cref="QuorumLocks"/> instance share (like a session in etcd's concurrency package), and the keys of
/// the locks that are held or awaited with it.
/// </summary>
/// <remarks>
/// A request with an unknown outcome can leave an orphaned key on the lease, which would block the lock's queue. Such a request can take
/// effect at any later time, so the session keeps deleting orphaned keys in the background until the lease ends.
/// </remarks>
internal sealed class LockSession : IAsyncDisposable
{
    private readonly QuorumStore _store;
    private readonly QuorumLockOptions _options;
    private readonly Lock _gate = new();
    private readonly HashSet<ByteString> _keys = [];
    private readonly HeldKeyMonitor _heldKeys;

    /// <summary>Limits the waiters that leave at once. The release of a held lock does not wait for them.</summary>
    private readonly RequestLimiter _leaving = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _cleanupTask = Task.CompletedTask;
    private bool _isClosed;

    private LockSession(QuorumStore store, QuorumLockOptions options, RenewedLease lease) =>
        (_store, _options, Lease, _heldKeys) = (store, options, lease, new(store, lease));

    public RenewedLease Lease { get; }

    public bool IsOpen
    {
        get
        {
            lock (_gate) return !_isClosed && Lease.IsValid;
        }
    }

    /// <exception cref="QuorumException">The grant was not acknowledged.</exception>
    public static async Task<LockSession> StartAsync(QuorumStore store, QuorumLockOptions options) =>
        new(store, options, await RenewedLease.GrantAsync(store.Leases, options.TimeToLive, options.Time, options.MaxStall).AnyContext());

    /// <summary>Adds a key that is about to be created.</summary>
    /// <returns>False if the session has ended.</returns>
    public bool TryAdd(ByteString key)
    {
        lock (_gate) return !_isClosed && Lease.IsValid && _keys.Add(key);
    }

    /// <summary>Whether the key belongs to a lock that this process holds or is waiting for.</summary>
    public bool IsUsed(ByteString key)
    {
        lock (_gate) return _keys.Contains(key);
    }

    /// <summary>Marks a key as held. <paramref name="onLost"/> is called if the key is then deleted from the store.</summary>
    public void MarkHeld(ByteString key, Action onLost) => _heldKeys.Add(key, () =>
    {
        onLost();
        Remove(key);
    });

    /// <summary>Logs a lost lock, unless the application has ended the session, which releases its locks.</summary>
    public void LogLoss(string name, string cause)
    {
        if (!_stop.IsCancellationRequested) Lease.Notify(() => _store.LogLostLock(name, cause));
    }

    public bool IsHeld(ByteString key) => _heldKeys.Contains(key);

    /// <summary>Stops tracking a key that is known not to exist in the store.</summary>
    public void Remove(ByteString key)
    {
        lock (_gate)
        {
            _keys.Remove(key);
            _heldKeys.Remove(key);
        }
    }

    /// <summary>Deletes a key from the store. If the request fails, it is retried in the background.</summary>
    /// <returns>Whether the key existed.</returns>
    /// <exception cref="QuorumException">The delete was not acknowledged.</exception>
    public async Task<bool> DeleteAsync(ByteString key, CancellationToken cancellationToken = default)
    {
        try
        {
            var existed = await _store.DeleteAsync(key.Memory, cancellationToken).AnyContext();
            Remove(key);
            return existed;
        }
        catch
        {
            Abandon(key);
            throw;
        }
    }

    /// <summary>Deletes a key without throwing. If the cluster does not respond, the key is deleted in the background.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isCreated">Whether the key is known to have been created. If not, a delayed request may still create it.</param>
    public async Task DiscardAsync(ByteString key, bool isCreated)
    {
        using var permit = await _leaving.EnterAsync(bypass: Lease.Lost, CancellationToken.None).AnyContext();
        if (!Lease.IsValid) return;
        try
        {
            if (!await DeleteAsync(key).AnyContext() && !isCreated) Abandon(key);
        }
        catch (QuorumException)
        {
            // DeleteAsync has scheduled the background cleanup.
        }
    }

    /// <summary>Deletes a waiter's key, without throwing, unless the waiter holds the lock.</summary>
    /// <returns>False if the waiter holds the lock and therefore keeps its key.</returns>
    public async Task<bool> LeaveUnlessAdmittedAsync(LockQueue queue, LockWaiter waiter)
    {
        using var permit = await _leaving.EnterAsync(bypass: Lease.Lost, CancellationToken.None).AnyContext();
        if (!Lease.IsValid) return true;
        try
        {
            if (!await queue.LeaveUnlessAdmittedAsync(waiter).AnyContext()) return false;
            Remove(waiter.Key);
        }
        catch (QuorumException)
        {
            Abandon(waiter.Key);
        }

        return true;
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isClosed = true;
        await _stop.SignalAsync().AnyContext();
        await _cleanupTask.AnyContext();
        await Lease.DisposeAsync().AnyContext();
    }

    /// <summary>Treats a key as orphaned, and starts the background cleanup that deletes such keys.</summary>
    private void Abandon(ByteString key)
    {
        lock (_gate)
        {
            Remove(key);
            if (!_isClosed && _cleanupTask.IsCompleted) _cleanupTask = Scheduler.Run(CleanUpAsync);
        }
    }

    private async Task CleanUpAsync()
    {
        Activity.Current = null;
        var retries = Backoff.Patient();
        while (Lease.IsValid && !_stop.IsCancellationRequested)
        {
            if (TryClose())
            {
                // Revoking the lease deletes all its keys and makes delayed requests fail.
                await Lease.DisposeAsync().AnyContext();
                return;
            }

            var pause = _options.TimeToLive / 3;
            try
            {
                await DeleteAbandonedAsync().AnyContext();
            }
            catch (Exception e) when (e is QuorumException or OperationCanceledException)
            {
                pause = retries.Next();
            }

            await Task.Delay(pause, _options.Time, _stop.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Closes the session if no lock uses it. The next acquisition starts a new session.</summary>
    private bool TryClose()
    {
        lock (_gate) return _isClosed |= _keys.Count == 0;
    }

    private async Task DeleteAbandonedAsync()
    {
        if (await _store.Leases.GetAsync(Lease.Id, _stop.Token).AnyContext() is not { } lease) return;
        foreach (var key in lease.Keys)
            if (!IsUsed(key.ToByteString())) await _store.DeleteAsync(key, _stop.Token).AnyContext();
    }
}
