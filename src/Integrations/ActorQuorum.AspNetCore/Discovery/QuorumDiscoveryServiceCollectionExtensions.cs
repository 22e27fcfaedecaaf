using ActorQuorum.AspNetCore.Discovery;
using ActorQuorum.GenericHost;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Adds .NET service discovery that is backed by ActorQuorum. A service's replicas call <see cref="AddQuorumRegistration"/>, and its
/// callers call <see cref="AddQuorumDiscovery"/>.
/// </summary>
public static class QuorumDiscoveryServiceCollectionExtensions
{
    /// <summary>
    /// Makes <c>IHttpClientFactory</c> and gRPC clients send requests for <c>http://NAME</c> to the registered replicas of that service, in
    /// round-robin order.
    /// </summary>
    /// <remarks>
    /// A name without a registered replica is passed on to the other providers of .NET service discovery, which are configuration and DNS.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <returns>The same service collection.</returns>
    public static IServiceCollection AddQuorumDiscovery(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(service => service.ServiceType == typeof(QuorumEndpointProviderFactory))) return services;
        HostedQuorum.AddTo(services);
        services.AddSingleton(provider => new QuorumEndpointProviderFactory(
            provider.GetRequiredService<HostedQuorum>().GetStore(nameof(AddQuorumDiscovery)),
            provider.GetRequiredService<IOptions<ServiceDiscoveryOptions>>(),
            provider.GetRequiredService<ILogger<QuorumEndpointProviderFactory>>()));
        services.AddHostedService(provider => provider.GetRequiredService<QuorumEndpointProviderFactory>());

        // Insert this provider first, because providers are queried in order and the last one accepts every name.
        services.Insert(0, ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(
            provider => provider.GetRequiredService<QuorumEndpointProviderFactory>()));
        services.AddSingleton<IHttpMessageHandlerBuilderFilter, ResolveLastFilter>();
        return services.AddServiceDiscovery().ConfigureHttpClientDefaults(client => client.AddServiceDiscovery());
    }

    /// <summary>
    /// Registers this replica for service discovery while its server listens. The replica deregisters before its server stops, and
    /// registers again if its lease is lost.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="name">The name of the service, such as <c>shop</c>, or of one of its endpoints, such as <c>_grpc.shop</c>.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <returns>The same service collection.</returns>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    public static IServiceCollection AddQuorumRegistration(
        this IServiceCollection services, string name, QuorumRegistrationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        if (!ServiceKeys.IsName(name))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid service name. Use a letter, followed by up to 62 letters, digits, dashes or underscores.",
                nameof(name));
        }

        HostedQuorum.AddTo(services);
        return services.AddSingleton<IHostedService>(provider => new ReplicaRegistration(
            provider.GetRequiredService<HostedQuorum>().GetStore(nameof(AddQuorumRegistration)), name, options ?? new(),
            provider.GetService<IServer>(), provider.GetService<HealthCheckService>(),
            provider.GetRequiredService<ILogger<ReplicaRegistration>>()));
    }
}
