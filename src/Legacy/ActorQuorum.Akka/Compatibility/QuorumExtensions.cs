using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Akka;

/// <summary>Starts a node that stops with the application's actor system.</summary>
public static class QuorumExtensions
{
    /// <summary>Starts a node in its own actor system, and publishes <see cref="RoleChanged"/> in <paramref name="system"/>.</summary>
    /// <remarks>Without <paramref name="loggers"/>, the node logs to the event stream of <paramref name="system"/>.</remarks>
    [Obsolete("Use QuorumNode.StartAsync, and then system.AttachQuorum(node).", DiagnosticId = Obsoletion.Id)]
    public static async Task<QuorumNode> StartQuorum(
        this ActorSystem system, QuorumConfig config, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(config);
        var node = await QuorumNode.StartAsync(
            config.Options, config.Configure, loggers ?? new EventStreamLoggers(system), cancellationToken).ConfigureAwait(false);
        system.AttachQuorum(node);
        _ = PublishAsync(system, node, config.Options.Name);
        return node;
    }

    private static async Task PublishAsync(ActorSystem system, QuorumNode node, string name)
    {
        var previous = Role.Follower;
        await foreach (var role in node.RoleChanges().ConfigureAwait(false))
        {
            system.EventStream.Publish(new RoleChanged(name, previous, role.Role, role.Term, role.Leader?.Name));
            previous = role.Role;
        }
    }
}
