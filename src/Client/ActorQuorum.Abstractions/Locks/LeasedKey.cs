using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Locks;

/// <summary>
/// Maintains an ephemeral key, such as a service registration, for as long as this process runs. It attaches the key to a lease, keeps the
/// lease alive, and re-creates the key if the key is deleted or the lease is lost.
/// </summary>
/// <remarks>The key signals that the process can do work, so its lease is not renewed while the thread pool is hung.</remarks>
internal sealed class LeasedKey(QuorumStore store, Bytes key, Bytes value, TimeSpan timeToLive, TimeProvider time)
{
    /// <summary>Called each time the key has been stored.</summary>
    public Action? Stored { get; init; }

    /// <summary>A health check. While it returns false, the lease is not renewed, so the key expires.</summary>
    public Func<bool> CanWork { get; init; } = static () => true;

    /// <summary>Called when the key or its lease was lost, before the key is stored again.</summary>
    public Action? Lost { get; init; }

    /// <summary>Called when an attempt fails, unless the previous attempt failed with the same kind of error.</summary>
    public Action<QuorumException>? Failed { get; init; }

    /// <summary>Called during shutdown if the key is in the store, before its lease is revoked.</summary>
    public Func<Task>? LeavingAsync { get; init; }

    /// <summary>
    /// Optional work that starts each time the key has been stored. It receives the lease ID, and a token that is cancelled when the key or
    /// the lease is lost. During shutdown, the key is kept until this work completes.
    /// </summary>
    public Func<long, CancellationToken, Task>? WorkAsync { get; init; }

    public async Task KeepAsync(CancellationToken stop)
    {
        QuorumError? reported = null;
        var backoff = Backoff.Patient();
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

            await backoff.PauseAsync(stop).AnyContext();
        }
    }

    /// <summary>Stores the key with a new lease, and returns when the key or the lease is lost, or on shutdown.</summary>
    private async Task HoldAsync(CancellationToken stop)
    {
        await using var lease = await RenewedLease.GrantAsync(store.Leases, timeToLive, time, maxStall: TimeSpan.Zero, stop).AnyContext();
        lease.MayRenew = CanWork;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, stop);
        await store.PutAsync(key, value, lease.Id, ended.Token).AnyContext();
        Stored?.Invoke();
        var deleted = new ChangeSignal();
        new HeldKeyMonitor(store, lease).Add(key.ToByteString(), deleted.Set);
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost);
        var working = WorkAsync?.Invoke(lease.Id, lost.Token) ?? Task.CompletedTask;
        await deleted.WaitAsync(ended.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        if (!stop.IsCancellationRequested) await lost.SignalAsync().AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await working.AnyContext();
        if (!stop.IsCancellationRequested) Lost?.Invoke();
        else if (LeavingAsync is not null) await LeavingAsync().AnyContext();
    }
}
