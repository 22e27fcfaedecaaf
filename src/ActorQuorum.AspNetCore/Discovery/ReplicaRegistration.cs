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

    private Task RunAsync(string addresses) => new LeasedKey(store, _key, addresses, options.TimeToLive, TimeProvider.System)
    {
        Stored = () => log.LogInformation("This replica of {Service} is registered at {Addresses}", service, addresses),
        Lost = () => log.LogWarning("This replica of {Service} has lost its registration, and will renew it", service),
        Failed = error => log.LogWarning("Cannot register as {Service}, and will try again: {Reason}", service, error.Message),
        LeavingAsync = LeaveAsync,
    }.KeepAsync(_stop.Token);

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
