using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Keeps this replica's key in the store, from when its server listens until shortly before it stops accepting requests.</summary>
internal sealed class ReplicaRegistration(
    QuorumStore store, string service, QuorumRegistrationOptions options, IServer? server, ILogger log)
    : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(500);

    private readonly Bytes _key = $"{ServiceKeys.GetPrefix(service)}{Guid.NewGuid()}";
    private readonly CancellationTokenSource _stop = new();
    private Task? _running;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        var addresses = OwnAddresses.Select(options, server?.Features.Get<IServerAddressesFeature>()?.Addresses ?? []);
        _running = Task.Run(() => RunAsync(string.Join(' ', addresses.Select(address => address.AbsoluteUri))), CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <summary>The host stops its server only after this phase.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _running, null) is not { } running) return;
        await _stop.CancelAsync().ConfigureAwait(false);
        await running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(options.LeaveDelay, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stop.Cancel();

    private async Task RunAsync(string addresses)
    {
        QuorumError? reported = null;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await HoldAsync(addresses).ConfigureAwait(false);
                reported = null;
            }
            catch (QuorumException error)
            {
                if (error.Error != reported)
                    log.LogWarning("Cannot register as {Service}, and will try again: {Reason}", service, error.Message);
                reported = error.Error;
            }

            await Task.Delay(s_retryPause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns when the key or its lease is lost, or the host stops. The next lease takes over the same key.</summary>
    private async Task HoldAsync(string addresses)
    {
        var lease = await RenewedLease.GrantAsync(store.Leases, options.TimeToLive, TimeProvider.System).ConfigureAwait(false);
        await using var revoking = lease.ConfigureAwait(false);
        await store.PutAsync(_key, addresses, lease.Id).ConfigureAwait(false);
        log.LogInformation("This replica of {Service} is registered at {Addresses}", service, addresses);
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        new HeldKeys(store, lease).Add(_key.ToByteString(), deleted.SetResult);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, _stop.Token);
        await deleted.Task.WaitAsync(ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_stop.IsCancellationRequested) await LeaveAsync().ConfigureAwait(false);
        else log.LogWarning("This replica of {Service} has lost its registration, and will renew it", service);
    }

    /// <summary>A delete is retried for longer than the revocation of the lease, so it outlasts an election.</summary>
    private async Task LeaveAsync()
    {
        try
        {
            await store.DeleteAsync(_key).ConfigureAwait(false);
        }
        catch (QuorumException error)
        {
            log.LogWarning("This replica of {Service} stays registered until its lease ends: {Reason}", service, error.Message);
        }
    }
}
