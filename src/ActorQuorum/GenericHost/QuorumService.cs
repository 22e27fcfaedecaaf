using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Runs a node in a generic host. The node is already running when this service is created. When the host stops, the node hands over its
/// leadership and stops.
/// </summary>
internal sealed class QuorumService(QuorumNode node, QuorumBuilder builder, IServiceProvider services) : IHostedService
{
    private static readonly TimeSpan s_handOverTimeout = TimeSpan.FromSeconds(1);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (builder.StopsHostOnFailure) _ = StopHostOnFailureAsync();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await ((Task)node.HandOverAsync(s_handOverTimeout))
            .WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A hung disk prevents the node from stopping, but must not block the host's shutdown.
        await node.StopAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task StopHostOnFailureAsync()
    {
        await node.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (node.Completion.IsFaulted) services.GetService<IHostApplicationLifetime>()?.StopApplication();
    }
}
