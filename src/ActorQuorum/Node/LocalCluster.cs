using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum;

/// <summary>Several nodes that form a cluster within this process, for development and tests. They open no ports.</summary>
public sealed class LocalCluster : IAsyncDisposable
{
    private LocalCluster(IReadOnlyList<QuorumNode> nodes) => Nodes = nodes;

    /// <summary>The nodes n1, n2 and so on, including those that you have stopped.</summary>
    public IReadOnlyList<QuorumNode> Nodes { get; }

    /// <summary>Starts the nodes, and waits until they have elected a leader.</summary>
    /// <param name="nodes">The number of nodes, from 1 to 9.</param>
    /// <param name="configure">An optional callback that registers processors on each node.</param>
    /// <param name="dataDirectory">The directory for the data, or null to store everything in memory.</param>
    /// <param name="loggers">The logger factory, or null.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running nodes.</returns>
    /// <exception cref="IOException">The data directory cannot be used, is in use, or belongs to other nodes.</exception>
    public static async Task<LocalCluster> StartAsync(
        int nodes = 3, Action<QuorumBuilder>? configure = null, string? dataDirectory = null, ILoggerFactory? loggers = null,
        CancellationToken cancellationToken = default)
    {
        const int MaxNodes = 9;
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, MaxNodes);
        Task<QuorumNode>[] starts =
        [
            // The async lambda captures an exception from configure in the task, so that the other nodes are still stopped below.
            .. LocalNodes.Options(nodes, dataDirectory).Select(
                async options => await QuorumNode.StartAsync(options, configure, loggers, cancellationToken).ConfigureAwait(false)),
        ];
        try
        {
            var cluster = new LocalCluster(await Task.WhenAll(starts).ConfigureAwait(false));
            await cluster.LeaderAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            foreach (var start in starts)
                if (start.IsCompletedSuccessfully)
                    await (await start.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the leader, waiting for an election if there is none.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The leader.</returns>
    /// <exception cref="InvalidOperationException">All nodes have stopped.</exception>
    public async Task<QuorumNode> LeaderAsync(CancellationToken cancellationToken = default)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var waits = Nodes.Select(node => WaitForLeadershipAsync(node, cancellation.Token));
        try
        {
            await foreach (var completed in Task.WhenEach(waits).ConfigureAwait(false))
                if (await completed.ConfigureAwait(false) is { } leader)
                    return leader;

            throw new InvalidOperationException("There is no leader, because all nodes have stopped.");
        }
        finally
        {
            await cancellation.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Stops all nodes.</summary>
    /// <returns>A task that completes when everything is closed.</returns>
    public async ValueTask DisposeAsync() => await Task.WhenAll(Nodes.Select(node => node.StopAsync())).ConfigureAwait(false);

    /// <summary>Returns the node once it is the leader, or null if it stops first.</summary>
    private static async Task<QuorumNode?> WaitForLeadershipAsync(QuorumNode node, CancellationToken cancellationToken)
    {
        await foreach (var role in node.RoleChanges(cancellationToken).ConfigureAwait(false))
            if (role.IsLeader)
                return node;
        return null;
    }
}
