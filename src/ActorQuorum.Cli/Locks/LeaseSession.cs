using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Cli.Locks;

/// <summary>Holds a lock or an election's leadership until disposal, a stop signal, or the loss of its lease or key.</summary>
/// <param name="connect">Creates a client with the given timeout.</param>
/// <param name="client">The client that renews the lease.</param>
/// <param name="lease">The lease that this client's lock or election key is attached to.</param>
/// <param name="subject">How error messages refer to the lock or election, for example <c>the lock backup</c>.</param>
internal sealed class LeaseSession(Func<TimeSpan, EtcdClient> connect, EtcdClient client, RenewedLease lease, string subject)
    : IAsyncDisposable
{
    private const string KeyDeleted = "its key was deleted, or its lease has expired or was revoked";

    private static readonly TimeSpan s_readTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_explainDelay = TimeSpan.FromSeconds(1);
    private readonly StopSignals _signals = new();

    public RenewedLease Lease => lease;

    public static async Task<LeaseSession> StartAsync(Func<TimeSpan, EtcdClient> connect, TimeSpan timeToLive, string subject)
    {
        var client = connect(timeToLive);
        try
        {
            return new(connect, client, await RenewedLease.GrantAsync(client.Leases(), timeToLive, TimeProvider.System), subject);
        }
        catch (QuorumException e)
        {
            client.Dispose();
            throw e.InnerException is CallFailedException failed ? EtcdClient.ToCommandFailure(failed) : new(ExitCode.Failed, e.Message, e);
        }
    }

    /// <summary>Waits until this client acquires the lock or wins the election. Prints the reason if the wait is long.</summary>
    /// <returns>This client's key, read back from the store, or null if the process was asked to stop.</returns>
    public async Task<RangeResponse?> AcquireAsync<T>(
        Keyspace keys, string name, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> call, Func<T, ByteString> getKey, TimeSpan limit)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_signals.Requested, lease.Lost);
        stop.CancelAfter(limit);
        using var waitEnded = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);

        // Not awaited, because the node that ExplainAsync queries may hang.
        _ = ExplainAsync(keys, name, waitEnded.Token);
        try
        {
            using var waitClient = connect(Timeout.InfiniteTimeSpan);
            var key = getKey(await waitClient.WaitAsync(call, stop.Token));
            using var readClient = connect(s_readTimeout);
            var answer = await readClient.GetAsync(new RangeRequest { Key = key });
            if (answer.Kvs.Count == 0) await lease.LoseAsync(KeyDeleted);
            if (!lease.IsValid) throw CreateLostException();
            new HeldKeys(client.Store(), lease).Add(key, onLost: () => _ = lease.LoseAsync(KeyDeleted));
            return answer;
        }
        catch (OperationCanceledException)
        {
            if (lease.Lost.IsCancellationRequested) throw CreateLostException();
            return _signals.Requested.IsCancellationRequested
                ? null
                : throw new CommandFailedException(ExitCode.Failed, $"another client holds {subject}");
        }
        finally
        {
            await waitEnded.CancelAsync();
        }
    }

    /// <summary>Waits until the process is asked to stop.</summary>
    /// <exception cref="CommandFailedException">The lease was lost.</exception>
    public async Task HoldAsync()
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_signals.Requested, lease.Lost);
        await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_signals.Requested.IsCancellationRequested) throw CreateLostException();
    }

    public CommandFailedException CreateLostException() => new(ExitCode.Failed, $"lost {subject}: {lease.Reason}");

    private async Task ExplainAsync(Keyspace keys, string name, CancellationToken waitEnded)
    {
        await Task.Delay(s_explainDelay, waitEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (waitEnded.IsCancellationRequested) return;
        try
        {
            using var etcd = connect(s_readTimeout);
            var reason = await WaitReason.FindAsync(etcd.Store(), keys, name, lease.Id, waitEnded);
            if (!waitEnded.IsCancellationRequested && reason is not null) ErrorLine.Write($"waiting for {subject}{reason}");
        }
        catch (Exception e) when (e is CommandFailedException or QuorumException or OperationCanceledException)
        {
            // The user may not be allowed to read the keys. The client keeps waiting.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await lease.DisposeAsync();
        client.Dispose();
        _signals.Dispose();
    }
}
