using ActorQuorum.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.GenericHost;

/// <summary>
/// The hosted service that ties a <see cref="QuorumNode"/> to the lifetime of a .NET generic host. The node is already running when this
/// service is created (see <see cref="LazyNodeStarter"/>). When the host stops, the node transfers its leadership, finishes its requests
/// and stops. If the node fails, the service sets the exit code, and stops the host if the application has asked for that.
/// </summary>
internal sealed class NodeHostedService(QuorumNode node, QuorumBuilder builder, IServiceProvider services) : IHostedLifecycleService
{
    private const int FailureExitCode = 1;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = WatchForFailureAsync();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Delays the host's "started" signal until the node has replayed its log. The web server is already running in this phase, so it can
    /// respond to health probes.
    /// </summary>
    public async Task StartedAsync(CancellationToken cancellationToken) =>
        await node.Replayed.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // Leader services must not outlast the leadership, whichever order the host uses. The host gets their errors from its own calls.
        var leaderServices = services.GetServices<IHostedService>().OfType<ILeaderService>();
        await Task.WhenAll(leaderServices.Select(service => service.StopAsync(cancellationToken)))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The drain has its own time limits, and is also needed when other services have used up the host's shutdown timeout.
        await node.DrainAsync(CancellationToken.None).ConfigureAwait(false);

        // A hung disk prevents the node from stopping, but must not block the host's shutdown.
        await new ShutdownStep(node.StopAsync()).WaitAsync(cancellationToken).ConfigureAwait(false);
        SetExitCode();
    }

    private async Task WatchForFailureAsync()
    {
        await node.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        SetExitCode();
        if (node.Completion.IsFaulted && builder.StopsHostOnFailure) services.GetService<IHostApplicationLifetime>()?.StopApplication();
    }

    /// <summary>Supervisors restart a process only if its exit code reports a failure.</summary>
    private void SetExitCode()
    {
        if (node.Completion.IsFaulted && Environment.ExitCode == 0 && !Scheduler.IsSimulated) Environment.ExitCode = FailureExitCode;
    }
}
