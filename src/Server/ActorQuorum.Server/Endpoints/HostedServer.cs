using ActorQuorum.GenericHost;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Endpoints;

/// <summary>Runs an <see cref="EtcdServer"/> in a generic host. It starts after the node, and drains before the node stops.</summary>
internal sealed class HostedServer(LazyNodeStarter start, ILoggerFactory loggers) : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private EtcdServer? _server;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // Each simulated node already serves the simulated clients.
        if (Scheduler.IsSimulated) return;
        _server = await EtcdServer.StartAsync(start.Node, start.Options, loggers, cancellationToken);
        loggers.CreateLogger<EtcdServer>().LogInformation(
            "{Node} is serving clients at {Addresses}", start.Options.Name, string.Join(", ", _server.Addresses));
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Drains in this phase, because a host can stop its services concurrently.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken) => _server?.DrainAsync(cancellationToken) ?? Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Stops after the node, so that any remaining calls get the node's error.</summary>
    public Task StoppedAsync(CancellationToken cancellationToken) => CloseAsync();

    public async ValueTask DisposeAsync() => await CloseAsync();

    public void Dispose() => CloseAsync().GetAwaiter().GetResult();

    private Task CloseAsync() => _server?.StopAsync() ?? Task.CompletedTask;
}
