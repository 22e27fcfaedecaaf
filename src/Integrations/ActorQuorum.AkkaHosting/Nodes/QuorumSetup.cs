using ActorQuorum.AkkaHosting.Nodes;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Connects an actor system to ActorQuorum. With Akka.Hosting, <c>WithQuorum</c> adds this setup. Otherwise, pass it to
/// <c>ActorSystem.Create</c> together with the other setups.
/// </summary>
public sealed class QuorumSetup : Setup
{
    private readonly Func<ActorSystem, QuorumNode>? _findNode;
    private readonly QuorumStore? _store;

    /// <summary>Creates the setup for a node that the application has started.</summary>
    /// <param name="node">The node. Stop it after the actor system has terminated.</param>
    public QuorumSetup(QuorumNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _findNode = _ => node;
    }

    /// <summary>
    /// Creates the setup for an application without an embedded node. Leases and persistence are supported, but quorum singletons and
    /// health checks are not.
    /// </summary>
    /// <param name="store">The store of a <c>QuorumClient</c>. Dispose the client after the actor system has terminated.</param>
    public QuorumSetup(QuorumStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        _store = store;
    }

    private QuorumSetup(Func<ActorSystem, QuorumNode> findNode) => _findNode = findNode;

    /// <summary>Uses the node that <c>AddActorQuorum</c> has registered in the application's service provider.</summary>
    internal static QuorumSetup FromServices { get; } = new(static system =>
        DependencyResolver.For(system).Resolver.GetService<QuorumNode>()
        ?? throw new InvalidOperationException("No node is registered: call services.AddActorQuorum(...) before services.AddAkka(...)."));

    /// <summary>The settings of the leases' locks, except for the time to live.</summary>
    internal QuorumLockOptions LockOptions { get; init; } = new();

    /// <summary>Replaces the node that hosts the singletons.</summary>
    internal ISingletonNode? SingletonNode { get; init; }

    internal static QuorumLockOptions GetLockOptions(ActorSystem system) => GetSetup(system).LockOptions;

    internal static ISingletonNode GetSingletonNode(ActorSystem system) =>
        GetSetup(system).SingletonNode ?? new SingletonNode(GetNode(system));

    internal static QuorumStore GetStore(ActorSystem system) => GetSetup(system)._store ?? GetNode(system).Store;

    internal static QuorumNode GetNode(ActorSystem system) => GetSetup(system)._findNode?.Invoke(system)
        ?? throw new InvalidOperationException(
            $"The actor system '{system.Name}' uses a QuorumClient, but this feature needs a node in the same process.");

    private static QuorumSetup GetSetup(ActorSystem system) =>
        system.Settings.Setup.Get<QuorumSetup>() is { HasValue: true, Value: var setup }
            ? setup
            : throw new InvalidOperationException(
                $"The actor system '{system.Name}' is not connected to ActorQuorum: "
                + "call WithQuorum() in AddAkka(...), or pass a QuorumSetup to ActorSystem.Create.");
}
