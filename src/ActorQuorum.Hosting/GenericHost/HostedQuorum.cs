using ActorQuorum.Client;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>A node in the same process. This package uses it without depending on the node's package.</summary>
internal interface IEmbeddedNode : IQuorumNode
{
    IHealthCheck ReadyCheck { get; }

    IHealthCheck LeaderCheck { get; }

    Task WhileLeadingAsync(Func<LeaderTerm, CancellationToken, Task> work, TimeSpan maxStall, CancellationToken cancellationToken);
}

/// <summary>Marks the hosted service that stops the node.</summary>
internal interface INodeService;

/// <summary>Finds the node or the client of a host. If it has both, the node is used.</summary>
internal sealed class HostedQuorum(IServiceCollection registrations, IServiceProvider services)
{
    /// <summary>A program can also have added a node that it has started itself.</summary>
    public IEmbeddedNode? Node =>
        registrations.LastOrDefault(service => service.ServiceType.IsAssignableTo(typeof(IEmbeddedNode))) is { } node
            ? (IEmbeddedNode?)services.GetService(node.ServiceType)
            : null;

    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(provider => new HostedQuorum(services, provider));

    /// <param name="user">The call that needs the client, for the error.</param>
    public QuorumClient GetClient(string user) => services.GetService<QuorumClient>() ?? throw new InvalidOperationException(
        $"{user} needs a client or a node. Add builder.AddQuorumClient(\"quorum\") or services.AddActorQuorum(...).");

    /// <inheritdoc cref="GetClient"/>
    public QuorumStore GetStore(string user) => HostedLocks.LogLosses(
        (services.GetService<IQuorumNode>() ?? Node) is { } node ? new(node) : GetClient(user).Store, services);
}

/// <summary>The settings of a host's client, for those who need one before the host is built.</summary>
internal sealed class AddedClient(QuorumClientOptions options)
{
    public QuorumClientOptions Options => options;

    /// <summary>Reads the connection from a configuration, or returns null if that has no valid one.</summary>
    public Func<IConfiguration, QuorumClientOptions?>? ReadFrom { get; init; }

    /// <summary>The settings of a built host. A source that was added later can have replaced the connection.</summary>
    public QuorumClientOptions Final => field ??= Options.ReadAgain?.Invoke() is { } now && Differ(Options, now)
        ? now with { ReadAgain = Options.ReadAgain, Home = new() }
        : Options;

    /// <summary>Logs when the endpoints begin or cease to lead to another cluster than the one that the host uses.</summary>
    public void AttachLogger(IServiceProvider services)
    {
        // The logger is resolved late, because a logging provider can depend on the client.
        Final.Home!.Mismatch.Listener = warning =>
        {
            var log = services.GetService<ILogger<QuorumClient>>();
            if (warning is null) log?.LogInformation("The configured endpoints no longer lead to another cluster");
            else log?.LogWarning("{Warning}", warning);
        };
    }

    /// <summary>The text of the settings has all but the password.</summary>
    public static bool Differ(QuorumClientOptions one, QuorumClientOptions other) =>
        $"{one}" != $"{other}" || one.Password != other.Password;

    public static AddedClient? Find(IServiceCollection services) =>
        services.FirstOrDefault(service => service.ServiceType == typeof(AddedClient))?.ImplementationInstance as AddedClient;
}
