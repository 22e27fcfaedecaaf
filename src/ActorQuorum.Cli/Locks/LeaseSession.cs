using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Core;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Acquires and holds a lock for <c>aq lock</c>, or leadership for <c>aq elect</c>, until disposal, a stop signal, or the loss of its lease
/// or key.
/// </summary>
/// <param name="client">The client, which the session disposes.</param>
/// <param name="options">The lease's TTL, and the value to store in the key.</param>
/// <param name="subject">How error messages refer to the lock or election, for example <c>the lock backup</c>.</param>
internal sealed class LeaseSession(EtcdClient client, QuorumLockOptions options, string subject) : IAsyncDisposable
{
    private const string KeyDeleted = "its key was deleted, or its lease has expired or was revoked";

    // Limits the holder's value in messages, because a client can store a value of any size.
    private const int MaxHolderLength = 256;

    private static readonly TimeSpan s_reportHolderDelay = TimeSpan.FromSeconds(1);

    private readonly StopSignals _signals = new();
    private readonly QuorumLocks _locks = new(client.Store(), options);

    public RenewedLease Lease { get; private set; } = null!;

    /// <summary>The store from which the current holder is read, in order to report it during a long wait.</summary>
    public QuorumStore Holders { get; init; } = client.Store();

    /// <summary>Waits until this client acquires the lock or wins the election. Prints the reason if the wait is long.</summary>
    /// <returns>This client's key, read back from the store, or null if the process was asked to stop.</returns>
    public async Task<RangeResponse?> AcquireAsync(Keyspace keys, string name, TimeSpan limit)
    {
        using var waitEnded = new CancellationTokenSource();
        var startedAt = MonotonicTimestamp.Now;
        try
        {
            Lease = (await RetryWhileBusyAsync(() => _locks.GetSessionAsync().WaitAsync(_signals.Requested), limit)).Lease;

            // Not awaited, because the node that is asked for the holder may hang.
            _ = ReportHolderAsync(keys, name, waitEnded.Token);
            var held = await WaitAsync(name, keys.ToStoredKey(name), GetRemainingWait)
                ?? throw new CommandFailedException($"another client holds {subject}");
            await waitEnded.CancelAsync();
            held.Lost.Register(OnKeyLost);
            var (response, _) = await RetryWhileBusyAsync(
                async () => await client.Store().RangeAsync(new RangeRequest { Key = held.Key }, _signals.Requested), limit);
            if (response.Kvs.Count == 0) OnKeyLost();
            return Lease.IsValid ? response : throw CreateLostException();
        }
        catch (OperationCanceledException)
        {
            return _signals.Requested.IsCancellationRequested ? null : throw CreateLostException();
        }
        catch (QuorumException e)
        {
            throw e.InnerException is CallFailedException failed ? EtcdClient.ToCommandFailure(failed) : new(e.Message, e);
        }
        finally
        {
            await waitEnded.CancelAsync();
        }

        TimeSpan GetRemainingWait() => limit == Timeout.InfiniteTimeSpan ? limit : TimeSpan.Max(limit - startedAt.Elapsed, TimeSpan.Zero);
    }

    /// <summary>Waits until the process is asked to stop.</summary>
    /// <exception cref="CommandFailedException">The lease was lost.</exception>
    public async Task HoldAsync()
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_signals.Requested, Lease.Lost);
        await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_signals.Requested.IsCancellationRequested) throw CreateLostException();
    }

    public CommandFailedException CreateLostException() => new($"lost {subject}: {Lease.Reason}");

    /// <summary>Repeats a request that an overloaded node has rejected, for at most as long as the user is willing to wait.</summary>
    internal async Task<T> RetryWhileBusyAsync<T>(Func<Task<T>> request, TimeSpan limit)
    {
        var startedAt = MonotonicTimestamp.Now;
        for (var backoff = Backoff.Patient(); ; await backoff.DelayAsync(_signals.Requested))
        {
            try
            {
                return await request();
            }
            catch (QuorumException e)
                when (e.Error == QuorumError.Overloaded && (limit == Timeout.InfiniteTimeSpan || startedAt.Elapsed < limit))
            {
                // The request has had no effect.
            }
        }
    }

    /// <summary>Waits for the lock, and retries after temporary failures while time remains and the lease is valid.</summary>
    /// <returns>Null if another client holds the lock. The end of the wait cancels no request, so a free lock is always acquired.</returns>
    private async Task<QuorumLock?> WaitAsync(string name, ByteString storedName, Func<TimeSpan> getRemainingWait)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_signals.Requested, Lease.Lost);
        var backoff = Backoff.Quick();
        while (true)
        {
            try
            {
                return await _locks.Acquirer.AcquireAsync(name, storedName, LockSharing.Exclusive, getRemainingWait(), stop.Token);
            }
            catch (QuorumException e) when (e.IsTemporary && getRemainingWait() != TimeSpan.Zero)
            {
                await backoff.PauseAsync(stop.Token);
            }
        }
    }

    /// <summary>Treats the deletion of the key as a loss of the lease, because the command's supervisor monitors only the lease.</summary>
    private void OnKeyLost()
    {
        if (Lease.IsValid) _ = Lease.LoseAsync(KeyDeleted);
    }

    private async Task ReportHolderAsync(Keyspace keys, string name, CancellationToken waitEnded)
    {
        await Task.Delay(s_reportHolderDelay, waitEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (waitEnded.IsCancellationRequested) return;
        try
        {
            var (holder, _, _) = await new LockQueueScanner(Holders).FindFirstAsync(keys.ToStoredKey(name), waitEnded);
            if (waitEnded.IsCancellationRequested || holder is null || holder.Lease == Lease.Id) return;
            var value = holder.Value.IsEmpty ? "" : $" ({PairTable.Text(holder.Value, MaxHolderLength)})";
            ErrorLine.Write($"waiting for {subject}, held by {keys.ToDisplayKey(holder.Key).ToStringUtf8()}{value}");
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            // The user may not be allowed to read the keys. The client keeps waiting.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _locks.DisposeAsync();
        client.Dispose();
        _signals.Dispose();
    }
}
