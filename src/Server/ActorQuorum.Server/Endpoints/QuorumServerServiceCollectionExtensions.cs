using ActorQuorum.GenericHost;
using ActorQuorum.Server.Endpoints;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that serve a node's etcd API from an application that uses the .NET generic host.</summary>
public static class QuorumServerServiceCollectionExtensions
{
    /// <summary>Serves etcd's API and the web page on the node's own port, as <c>aq run</c> does.</summary>
    /// <remarks>
    /// The server listens on <c>server.listen</c>, or else on the member's client address. All <c>server</c> settings apply, and the
    /// application's own ports serve nothing of this API. The node must be added with <c>AddActorQuorum</c>.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <returns>The same service collection, for chaining.</returns>
    public static IServiceCollection AddActorQuorumServer(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(provider => new HostedServer(
            provider.GetService<LazyNodeStarter>()
                ?? throw new InvalidOperationException("There is no node to serve: call AddActorQuorum(builder.Configuration) too."),
            provider.GetRequiredService<ILoggerFactory>()));
        return services.AddHostedService(provider => provider.GetRequiredService<HostedServer>());
    }
}
