using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Detects the loss of keys that this process holds with one lease, such as lock keys. A key is lost when it is deleted or detached from
/// the lease. Used by <see cref="LockSession"/> and <see cref="LeasedKey"/>.
/// </summary>
/// <remarks>
/// A watch on each key reports a loss immediately. In addition, the lease's keys are polled after each keep-alive, because the number of
/// watches is limited and a watch can stall.
/// </remarks>
internal sealed class HeldKeyMonitor
{
    /// <summary>Each watch costs a read when it begins, and memory in the node.</summary>
    public const int MaxWatches = 32;

    // Most locks are released within this time, and therefore never need a watch.
    private static readonly TimeSpan s_watchDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_checkTimeout = TimeSpan.FromSeconds(2);

    private readonly QuorumStore _store;
    private readonly RenewedLease _lease;
    private readonly Lock _gate = new();
    private readonly Dictionary<ByteString, Action> _onLost = [];
    private readonly Dictionary<ByteString, CancellationTokenSource> _watches = [];
    private readonly HashSet<ByteString> _unwatchedKeys = [];
    private Task _check = Task.CompletedTask;

    public HeldKeyMonitor(QuorumStore store, RenewedLease lease)
    {
        (_store, _lease) = (store, lease);
        lease.Renewed += StartCheck;
        lease.RenewedWithoutPool += CheckWithoutPool;
    }

    public bool Contains(ByteString key)
    {
        lock (_gate) return _onLost.ContainsKey(key);
    }

    /// <summary>Adds a key that was created with the lease. <paramref name="onLost"/> is called at most once.</summary>
    public void Add(ByteString key, Action onLost)
    {
        lock (_gate)
        {
            _onLost.Add(key, onLost);
            if (_watches.Count < MaxWatches) StartWatch(key);
            else _unwatchedKeys.Add(key);
        }
    }

    /// <summary>Stops monitoring a key.</summary>
    /// <returns>The key's callback, or null if the key was already removed.</returns>
    public Action? Remove(ByteString key)
    {
        lock (_gate)
        {
            _unwatchedKeys.Remove(key);
            if (_watches.Remove(key, out var watch))
            {
                _ = watch.SignalAndDisposeAsync();
                if (_unwatchedKeys.FirstOrDefault() is { } next && _unwatchedKeys.Remove(next)) StartWatch(next);
            }

            return _onLost.Remove(key, out var onLost) ? onLost : null;
        }
    }

    private void StartWatch(ByteString key)
    {
        var watch = _watches[key] = CancellationTokenSource.CreateLinkedTokenSource(_lease.Lost);
        _ = WatchAsync(key, watch.Token);
    }

    private async Task WatchAsync(ByteString key, CancellationToken stop)
    {
        Activity.Current = null;
        await Task.Delay(s_watchDelay, Scheduler.Time, stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (stop.IsCancellationRequested) return;
        var stream = new ListAndWatch(_store, new KeyInterval(key.Memory, default)) { Kind = WatchKind.Lock, RetriesRejections = true };
        try
        {
            await foreach (var changes in stream.ReadAsync(stop).AnyContext())
                if (changes.Changes is not [{ Entry: { } entry }] || entry.Lease != _lease.Id) break;
            Remove(key)?.Invoke();
        }
        catch (Exception e) when (e is OperationCanceledException or NotSupportedException or ObjectDisposedException)
        {
            // The key is no longer monitored, the store has no watches, or its client is closed.
        }
    }

    private void CheckWithoutPool()
    {
        List<ByteString> held;
        lock (_gate) held = [.. _onLost.Keys];
        if (held.Count == 0) return;
        _store.Leases.ReadKeysWithoutPool(_lease.Id, s_checkTimeout, stored =>
        {
            foreach (var key in held.Except(stored)) Remove(key)?.Invoke();
        });
    }

    private void StartCheck()
    {
        if (_check.IsCompleted) _check = CheckAsync();
    }

    private async Task CheckAsync()
    {
        // Copy the held keys before sending the request. A key that is added while the request is in flight may be absent from the
        // response, and must not be reported as lost.
        HashSet<ByteString> missingKeys;
        lock (_gate) missingKeys = [.. _onLost.Keys];
        if (missingKeys.Count == 0) return;
        try
        {
            using var timeout = new CancellationTokenSource(s_checkTimeout, Scheduler.Time);
            if (await _store.Leases.GetAsync(_lease.Id, timeout.Token).AnyContext() is { } lease)
                missingKeys.ExceptWith(lease.Keys.Select(key => key.ToByteString()));
            foreach (var key in missingKeys) Remove(key)?.Invoke();
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            // The next renewal starts another check.
        }
    }
}
