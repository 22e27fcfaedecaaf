using ActorQuorum.AkkaHosting.Singletons;
using ActorQuorum.Node;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Akka.Hosting extension methods that connect an actor system to ActorQuorum, and add leases, singletons and health checks that are backed
/// by it.
/// </summary>
public static class QuorumHostingExtensions
{
    /// <summary>
    /// Connects the actor system to the node registered by <c>AddActorQuorum</c>. The system's event stream then publishes
    /// <see cref="RoleChanged"/>. Call <c>AddActorQuorum</c> before <c>AddAkka</c>, so that the node stops after the actor system.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorum(this AkkaConfigurationBuilder builder) => builder.WithNode(QuorumSetup.FromServices);

    /// <summary>Connects the actor system to a node that the application has started.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="node">The node. Stop it after the actor system has terminated.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorum(this AkkaConfigurationBuilder builder, QuorumNode node) =>
        builder.WithNode(new QuorumSetup(node));

    /// <summary>
    /// Connects the actor system to an ActorQuorum cluster through a client. Leases are supported, but quorum singletons and health checks
    /// are not.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="store">The store of a <c>QuorumClient</c>. Dispose the client after the actor system has terminated.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorum(this AkkaConfigurationBuilder builder, QuorumStore store)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSetup(new QuorumSetup(store));
    }

    /// <summary>
    /// Adds a lease backed by ActorQuorum. Pass the same options to <c>LeaseMajorityOption</c>, <c>ClusterSingletonOptions</c> and
    /// <c>ShardOptions</c>. You must also call <c>WithQuorum</c>.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumLease(this AkkaConfigurationBuilder builder, QuorumLeaseOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        (options ?? new()).Apply(builder);
        return builder;
    }

    /// <summary>
    /// Adds a lease backed by ActorQuorum. See <see cref="WithQuorumLease(AkkaConfigurationBuilder, QuorumLeaseOptions?)"/> for details.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">A callback that configures the lease.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumLease(this AkkaConfigurationBuilder builder, Action<QuorumLeaseOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new QuorumLeaseOptions();
        configure(options);
        return builder.WithQuorumLease(options);
    }

    /// <summary>
    /// Runs an actor only in the process whose node is the Raft leader, and registers a proxy on every node that forwards messages to it.
    /// If the leader crashes, the new leader starts the actor in about a second. The node must be embedded in this process.
    /// </summary>
    /// <remarks>
    /// The actor is stopped when its node loses leadership. A process that resumes after a pause can still finish the actor's current
    /// message, so send the fencing token to every system that the actor writes to. The proxy buffers up to 1000 messages while no
    /// singleton is running.
    /// </remarks>
    /// <typeparam name="TKey">The key of the proxy in the actor registry.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the singleton, unique in the actor system.</param>
    /// <param name="props">
    /// Creates the props each time the singleton starts. The last argument is the fencing token, which is the Raft term.
    /// </param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumSingleton<TKey>(
        this AkkaConfigurationBuilder builder, string name, Func<ActorSystem, IActorRegistry, IDependencyResolver, long, Props> props)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(props);
        return builder.WithActors((system, registry, resolver) =>
            registry.Register<TKey>(
                QuorumSingleton.Start(system, name, token => props(system, registry, resolver, token), TimeProvider.System)));
    }

    /// <summary>Adds a health check that passes while the node can reach a leader and has caught up with the log.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="failureStatus">The status while the node cannot serve requests; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>akka</c>, <c>quorum</c> and <c>ready</c>.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumReadinessCheck(
        this AkkaConfigurationBuilder builder, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.WithHealthCheck(
            "quorum",
            new QuorumHealthCheck(static node => new ReadyCheck(node)),
            failureStatus,
            tags ?? ["akka", "quorum", "ready"]);
    }

    /// <summary>
    /// Adds a health check that passes only on the leader, for example to make a load balancer route requests to the leader.
    /// Expose it on a separate endpoint, because it fails on all other nodes.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="failureStatus">The status on the other nodes; null for <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The tags of the check; null for <c>akka</c>, <c>quorum</c> and <c>leader</c>.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumLeaderCheck(
        this AkkaConfigurationBuilder builder, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.WithHealthCheck(
            "quorum-leader",
            new QuorumHealthCheck(static node => new LeaderHealthCheck(node)),
            failureStatus,
            tags ?? ["akka", "quorum", "leader"]);
    }

    private static AkkaConfigurationBuilder WithNode(this AkkaConfigurationBuilder builder, QuorumSetup setup)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSetup(setup).AddStartup((system, _) => system.PublishRoles(QuorumSetup.GetNode(system)));
    }
}
