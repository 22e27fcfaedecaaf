using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The hosted service behind <c>AddQuorumRegistration</c>. It publishes this replica's URLs as a leased key from when its server listens
/// until shortly before the server stops, and removes the key while the selected health checks fail.
/// </summary>
internal sealed class ReplicaRegistration(
    QuorumStore store, string service, QuorumRegistrationOptions options, IServer? server, HealthCheckService? health, ILogger log)
    : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan s_healthPeriod = TimeSpan.FromSeconds(2);

    private readonly Bytes _key = ServiceKeys.GetPrefix(service) + Scheduler.Stabilize($"{Guid.NewGuid()}");
    private readonly CancellationTokenSource _stop = new();
    private Task? _running;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        // The server of WebApplicationFactory has no address that others could call.
        if (options.Addresses is null && server?.GetType().FullName == "Microsoft.AspNetCore.TestHost.TestServer")
            return Task.CompletedTask;
        if (options.HealthChecks is not null && health is null)
            throw new InvalidOperationException("QuorumRegistrationOptions.HealthChecks needs services.AddHealthChecks().");
        // A simulated application has no server, so derive an address from its process name.
        string[] fallbackAddresses = Scheduler.ProcessName is { } name ? [$"http://{name}:{options.Port ?? 80}"] : [];
        var addresses = OwnAddresses.Select(options, server?.Features.Get<IServerAddressesFeature>()?.Addresses ?? fallbackAddresses);
        _running = Task.Run(() => RunAsync(string.Join(' ', addresses.Select(address => address.AbsoluteUri))), CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Deregisters, and then keeps serving for <see cref="QuorumRegistrationOptions.LeaveDelay"/>. The host stops its server only after
    /// this phase.
    /// </summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _running, null) is not { } running) return;
        await _stop.CancelAsync().ConfigureAwait(false);

        // This short wait ignores the host's shutdown timeout, because callers would otherwise try this replica until its lease expires.
        await running.WaitAsync(store.Leases.LeaveTimeout, Scheduler.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(options.LeaveDelay, Scheduler.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stop.Cancel();

    private async Task RunAsync(string addresses)
    {
        var key = CreateKey(addresses);
        while (await WaitForHealthAsync(isHealthy: true).ConfigureAwait(false))
        {
            using var listed = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            var keeping = key.KeepAsync(listed.Token);
            if (await WaitForHealthAsync(isHealthy: false).ConfigureAwait(false))
                log.LogWarning("This replica of {Service} is unhealthy, so it is deregistered until it recovers", service);
            await listed.CancelAsync().ConfigureAwait(false);
            await keeping.ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the replica's health equals <paramref name="isHealthy"/>. Returns false if the host stops first.</summary>
    private async Task<bool> WaitForHealthAsync(bool isHealthy)
    {
        while (!_stop.IsCancellationRequested)
        {
            if (await (isHealthy ? IsHealthyAsync() : IsLocallyUnhealthyAsync()).ConfigureAwait(false))
                return !_stop.IsCancellationRequested;
            var pause = options.HealthChecks is null ? Timeout.InfiniteTimeSpan : s_healthPeriod;
            await Task.Delay(pause, Scheduler.Time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    /// <summary>
    /// Whether this replica itself is unhealthy. An ActorQuorum outage can fail the health checks of all replicas at once, which must not
    /// deregister them all. The checks must therefore fail twice in a row, and the store must respond to a read after each failure.
    /// </summary>
    private async Task<bool> IsLocallyUnhealthyAsync()
    {
        for (var check = 0; check < 2; check++)
        {
            if (await IsHealthyAsync().ConfigureAwait(false)) return false;
            Task storeProbe = store.GetAsync(_key, cancellationToken: _stop.Token);
            await storeProbe.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (storeProbe.Exception?.InnerException is QuorumException { IsTemporary: true }) return false;
        }

        return true;
    }

    /// <summary>A check that hangs, or cannot be created, counts as unhealthy.</summary>
    private async Task<bool> IsHealthyAsync()
    {
        if (options.HealthChecks is null) return true;
        using var timeout = new CancellationTokenSource(options.TimeToLive, Scheduler.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, timeout.Token);
        var checking = health!.CheckHealthAsync(options.HealthChecks, limit.Token).WaitAsync(limit.Token);
        await ((Task)checking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (checking.Exception is { } error) log.LogError(error, "Cannot check the health of this replica of {Service}", service);
        return checking.IsCompletedSuccessfully && (await checking.ConfigureAwait(false)).Status != HealthStatus.Unhealthy;
    }

    private LeasedKey CreateKey(string addresses) => new(store, _key, addresses, options.TimeToLive, Scheduler.Time)
    {
        Stored = () => log.LogInformation("This replica of {Service} is registered at {Addresses}", service, addresses),
        Lost = () => log.LogWarning("This replica of {Service} has lost its registration, and will register again", service),
        Failed = error => log.LogWarning("Cannot register as {Service}, and will retry: {Reason}", service, error.Message),
        LeavingAsync = LeaveAsync,
    };

    /// <summary>
    /// Deletes the key instead of relying on the revocation of its lease. The client retries a delete for longer than a revocation, so the
    /// delete also succeeds during a leader election.
    /// </summary>
    private async Task LeaveAsync()
    {
        try
        {
            await store.DeleteAsync(_key).ConfigureAwait(false);
        }
        catch (QuorumException error)
        {
            log.LogWarning("This replica of {Service} stays registered until its lease expires: {Reason}", service, error.Message);
        }
    }
}
