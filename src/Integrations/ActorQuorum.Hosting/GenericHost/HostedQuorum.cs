using ActorQuorum.Client;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>
/// A cluster node that runs in the application's process. The interface lets this package use the node without referencing the node's
/// package.
/// </summary>
internal interface IEmbeddedNode : IQuorumNode
{
    IHealthCheck ReadyCheck { get; }

    IHealthCheck LeaderCheck { get; }

    Task WhileLeadingAsync(Func<LeaderTerm, CancellationToken, Task> work, TimeSpan maxStall, CancellationToken cancellationToken);
}

/// <summary>Marks the hosted service that runs a leader service, so that an embedded node can stop that service first.</summary>
internal interface ILeaderService : IHostedService;

/// <summary>
/// Resolves the host's connection to the cluster, which is an embedded node or a <see cref="QuorumClient"/>, for health checks, locks,
/// leader services and configuration. If the host has both, the node is used.
/// </summary>
internal sealed class HostedQuorum(IServiceCollection registrations, IServiceProvider services)
{
    /// <summary>
    /// The embedded node, or null. It is searched for among all registrations, because an application can register a node that it has
    /// started itself.
    /// </summary>
    public IEmbeddedNode? Node =>
        registrations.LastOrDefault(service => service.ServiceType.IsAssignableTo(typeof(IEmbeddedNode))) is { } node
            ? (IEmbeddedNode?)services.GetService(node.ServiceType)
            : null;

    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(provider => new HostedQuorum(services, provider));

    /// <summary>Returns the host's client, or throws an exception that explains how to add one.</summary>
    /// <param name="featureName">The name of the feature that needs the client, for the error message.</param>
    public QuorumClient GetClient(string featureName) => services.GetService<QuorumClient>() ?? throw new InvalidOperationException(
        $"{featureName} needs a client or a node. Add builder.AddQuorumClient(\"quorum\") or services.AddActorQuorum(...).");

    /// <inheritdoc cref="GetClient"/>
    /// <summary>Returns the store of the embedded node, or else of the client.</summary>
    /// <param name="featureName">The name of the feature that needs the store, for the error message.</param>
    public QuorumStore GetStore(string featureName) => HostedLocks.AttachLostLockLogger(
        (services.GetService<IQuorumNode>() ?? Node) is { } node ? new(node) : GetClient(featureName).Store, services);
}

/// <summary>
/// Records the options passed to <c>AddQuorumClient</c>, so that the configuration provider can connect before the host is built.
/// </summary>
internal sealed class ClientRegistration(QuorumClientOptions options)
{
    public QuorumClientOptions Options => options;

    /// <summary>
    /// Reads the client options from a given configuration. The function returns null if that configuration has no valid connection
    /// settings.
    /// </summary>
    public Func<IConfiguration, QuorumClientOptions?>? ReadFrom { get; init; }

    /// <summary>
    /// The options for the built host. They differ from <see cref="Options"/> if a configuration source that was added later overrides the
    /// connection. In that case they get a new <c>Home</c>, which is the object that pins all clients of a host to one cluster.
    /// <c>ReadAgain</c> reads the options from the current configuration.
    /// </summary>
    public QuorumClientOptions EffectiveOptions => field ??= Options.ReadAgain?.Invoke() is { } now && Differ(Options, now)
        ? now with { ReadAgain = Options.ReadAgain, Home = new() }
        : Options;

    /// <summary>Logs when the configured endpoints start or stop pointing to a different cluster than the one that the host uses.</summary>
    public void AttachLogger(IServiceProvider services)
    {
        // The logger is resolved late, because a logging provider can depend on the client.
        EffectiveOptions.Home!.Mismatch.Listener = warning =>
        {
            var log = services.GetService<ILogger<QuorumClient>>();
            if (warning is null) log?.LogInformation("The configured endpoints no longer lead to another cluster");
            else log?.LogWarning("{Warning}", warning);
        };
    }

    /// <summary>
    /// Compares two sets of options by their <c>ToString</c> text, which includes everything except the password, and by their passwords.
    /// </summary>
    public static bool Differ(QuorumClientOptions one, QuorumClientOptions other) =>
        $"{one}" != $"{other}" || one.Password != other.Password;

    public static ClientRegistration? Find(IServiceCollection services) =>
        services.FirstOrDefault(service => service.ServiceType == typeof(ClientRegistration))?.ImplementationInstance as ClientRegistration;
}
