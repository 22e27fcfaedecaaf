using ActorQuorum;
using ActorQuorum.Configuration;
using ActorQuorum.GenericHost;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds an embedded node to an application that uses the .NET generic host.</summary>
public static class QuorumServiceCollectionExtensions
{
    /// <summary>Adds a node configured by the <c>actorquorum</c> configuration section (docs/dotnet/embed.md).</summary>
    /// <remarks>
    /// The node starts when it is first resolved or when the host starts, and it stops with the host.
    /// To use it, inject <see cref="QuorumNode"/> or <see cref="IQuorumNode"/>.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configuration">
    /// The root configuration, or the section itself. Any source works, such as JSON, HOCON or environment variables.
    /// </param>
    /// <param name="configure">An optional callback that registers processors.</param>
    /// <returns>The same service collection, for chaining.</returns>
    /// <exception cref="ConfigurationException">The section is missing or invalid.</exception>
    /// <exception cref="InvalidOperationException">A node was already added.</exception>
    public static IServiceCollection AddActorQuorum(
        this IServiceCollection services, IConfiguration configuration, Action<QuorumBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.AddActorQuorum(NodeOptionsReader.Read(configuration), configure);
    }

    /// <summary>Adds a node with the specified settings.</summary>
    /// <remarks>For details, see <see cref="AddActorQuorum(IServiceCollection, IConfiguration, Action{QuorumBuilder}?)"/>.</remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="options">The node's settings.</param>
    /// <param name="configure">An optional callback that registers processors.</param>
    /// <returns>The same service collection, for chaining.</returns>
    /// <exception cref="InvalidOperationException">A node was already added.</exception>
    public static IServiceCollection AddActorQuorum(
        this IServiceCollection services, NodeOptions options, Action<QuorumBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        if (services.Any(service => service.ServiceType == typeof(LazyNodeStarter)))
            throw new InvalidOperationException(
                "AddActorQuorum was already called, and a host can have only one node. Start other nodes with QuorumNode.StartAsync.");
        var builder = new QuorumBuilder();
        configure?.Invoke(builder);
        services.AddSingleton(provider => new LazyNodeStarter(options, builder, provider));
        services.AddSingleton(provider => provider.GetRequiredService<LazyNodeStarter>().Node);
        FollowerProbeLogger.AddTo(services);
        services.AddSingleton<IQuorumNode>(provider => provider.GetRequiredService<QuorumNode>());
        services.TryAddSingleton<QuorumStore>(provider => provider.GetRequiredService<QuorumNode>().Store);
        HostedLocks.AddDefault(services);
        services.AddSingleton<IHostedService>(
            provider => new NodeHostedService(provider.GetRequiredService<QuorumNode>(), builder, provider));
        return services;
    }

    /// <summary>Adds a hosted service that runs only while the node registered with <c>AddActorQuorum</c> is the leader.</summary>
    /// <remarks>
    /// <para>
    /// When this node becomes the leader, <typeparamref name="T"/> is created in a new scope and started. It can inject a
    /// <see cref="LeaderTerm"/>. When the node loses leadership, the service's token is cancelled, and the next leader then starts
    /// its own instance.
    /// </para>
    /// <para>
    /// If the service throws, the exception is logged and the service restarts after one second. The delay doubles with each
    /// failure, up to one minute. A service that completes normally does not run again until the next term.
    /// </para>
    /// <para>
    /// A service that ignores its token, or whose process was paused, may still be running when the next leader starts its instance.
    /// Use the term as a fencing token to protect external systems (docs/dotnet/fencing.md).
    /// </para>
    /// <para>If any replica has a client instead of a node, use the overload that takes the name of a lock, on all replicas.</para>
    /// </remarks>
    /// <typeparam name="T">The service, usually a <see cref="BackgroundService"/>.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <returns>The same service collection, for chaining.</returns>
    public static IServiceCollection AddLeaderHostedService<T>(this IServiceCollection services)
        where T : class, IHostedService => services.AddLeaderHostedService<T>(name: null);
}
