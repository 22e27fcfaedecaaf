using Akka;
using Akka.Actor;

namespace ActorQuorum;

/// <summary>Connects an application's own actor system with a <see cref="QuorumNode"/> in the same process.</summary>
public static class QuorumActorSystemExtensions
{
    /// <summary>Publishes the node's role on the system's event stream, and stops the node before the system terminates.</summary>
    /// <remarks>
    /// A <see cref="RoleChanged"/> is published immediately and on every change. Subscribe before this call to receive the current
    /// role. The node continues to run in its own actor system.
    /// </remarks>
    /// <param name="system">The application's actor system.</param>
    /// <param name="node">The node.</param>
    /// <returns>The system.</returns>
    public static ActorSystem AttachQuorum(this ActorSystem system, QuorumNode node)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(node);
        system.PublishRoles(node);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "actorquorum", async () =>
        {
            await node.StopAsync().ConfigureAwait(false);
            return Done.Instance;
        });
        return system;
    }

    /// <summary>Publishes a <see cref="RoleChanged"/> on the system's event stream now and whenever the node's role changes.</summary>
    internal static void PublishRoles(this ActorSystem system, QuorumNode node) => _ = PublishAsync(system, node);

    private static async Task PublishAsync(ActorSystem system, QuorumNode node)
    {
        await foreach (var role in node.RoleChanges().ConfigureAwait(false))
            system.EventStream.Publish(new RoleChanged(node.Status.Self.Name, role));
    }
}

/// <summary>Published on an actor system's event stream when the role of an attached node changes.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Role">
/// The current role, term and leader. The term is a fencing token: it never decreases, and each term has at most one leader.
/// </param>
public sealed record RoleChanged(string Node, NodeRole Role);
