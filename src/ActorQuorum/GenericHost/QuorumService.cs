using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Runs a node in a generic host. The node is already running when this service is created. When the host stops, the node hands over its
/// leadership, finishes its requests and stops.
/// </summary>
internal sealed class QuorumService(QuorumNode node, QuorumBuilder builder, IServiceProvider services)
    : IHostedLifecycleService, INodeService
{
    private const int FailureExitCode = 1;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _ = WatchForFailureAsync();
        return Task.CompletedTask;
    }

    /// <summary>The host reports its start after this phase. Its web server is running already, and answers the probes.</summary>
    public async Task StartedAsync(CancellationToken cancellationToken) =>
        await node.Replayed.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await node.DrainAsync(cancellationToken).ConfigureAwait(false);

        // A hung disk prevents the node from stopping, but must not block the host's shutdown.
        await node.StopAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        SetExitCode();
    }

    private async Task WatchForFailureAsync()
    {
        await node.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        SetExitCode();
        if (node.Completion.IsFaulted && builder.StopsHostOnFailure) services.GetService<IHostApplicationLifetime>()?.StopApplication();
    }

    /// <summary>Supervisors restart a program only if its exit code reports a failure.</summary>
    private void SetExitCode()
    {
        if (node.Completion.IsFaulted && Environment.ExitCode == 0) Environment.ExitCode = FailureExitCode;
    }
}
