using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Locks;

/// <summary>Keeps a key in the store while this process lives. It stores the key again if the key is deleted or its lease lost.</summary>
/// <remarks>The key says that the process can work, so its lease is not renewed while the thread pool hangs.</remarks>
internal sealed class LeasedKey(QuorumStore store, Bytes key, Bytes value, TimeSpan timeToLive, TimeProvider time)
{
    public Action? Stored { get; init; }

    /// <summary>Says whether the process can still do the work that the key announces. Otherwise the lease is not renewed.</summary>
    public Func<bool> CanWork { get; init; } = static () => true;

    public Action? Lost { get; init; }

    /// <summary>Reports a failed attempt, unless the previous one had the same kind of error.</summary>
    public Action<QuorumException>? Failed { get; init; }

    /// <summary>Runs at the stop if the key is in the store, before its lease is revoked.</summary>
    public Func<Task>? LeavingAsync { get; init; }

    /// <summary>Gets each lease once the key is stored, and a token for their loss. At the stop, the key stays until this ends.</summary>
    public Func<long, CancellationToken, Task>? WorkAsync { get; init; }

    public async Task KeepAsync(CancellationToken stop)
    {
        QuorumError? reported = null;
        var pauses = Backoff.Patient();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await HoldAsync(stop).AnyContext();
                reported = null;
            }
            catch (QuorumException error)
            {
                if (error.Error != reported) Failed?.Invoke(error);
                reported = error.Error;
            }
            catch (OperationCanceledException)
            {
                // The lease was lost, or the process began to stop, before the key was stored.
            }

            await pauses.PauseAsync(stop).AnyContext();
        }
    }

    /// <summary>Returns when the key or its lease is lost, or at the stop. The next lease takes over the same key.</summary>
    private async Task HoldAsync(CancellationToken stop)
    {
        await using var lease = await RenewedLease.GrantAsync(store.Leases, timeToLive, time, maxStall: TimeSpan.Zero).AnyContext();
        lease.MayRenew = CanWork;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, stop);
        await store.PutAsync(key, value, lease.Id, ended.Token).AnyContext();
        Stored?.Invoke();
        var deleted = new ChangeSignal();
        new HeldKeys(store, lease).Add(key.ToByteString(), deleted.Set);
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost);
        var working = WorkAsync?.Invoke(lease.Id, lost.Token) ?? Task.CompletedTask;
        await deleted.WaitAsync(ended.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (!stop.IsCancellationRequested) await lost.SignalAsync().AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await working.AnyContext();
        if (!stop.IsCancellationRequested) Lost?.Invoke();
        else if (LeavingAsync is not null) await LeavingAsync().AnyContext();
    }
}
