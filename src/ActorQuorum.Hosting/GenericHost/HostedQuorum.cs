using ActorQuorum.Client;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.GenericHost;

/// <summary>A node in the same process. This package uses it without depending on the node's package.</summary>
internal interface IEmbeddedNode : IQuorumNode
{
    IHealthCheck ReadyCheck { get; }

    IHealthCheck LeaderCheck { get; }

    Task WhileLeadingAsync(Func<LeaderTerm, CancellationToken, Task> work, CancellationToken cancellationToken);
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
        $"{user} needs a quorum. Add builder.AddQuorumClient(\"quorum\") for a cluster, or services.AddActorQuorum(...) for a node.");

    /// <inheritdoc cref="GetClient"/>
    public QuorumStore GetStore(string user) =>
        (services.GetService<IQuorumNode>() ?? Node) is { } node ? new(node) : GetClient(user).Store;
}

/// <summary>The settings of a host's client, for those who need one before the host is built.</summary>
internal sealed record AddedClient(QuorumClientOptions Options)
{
    /// <summary>Whether a test can still replace the connection string.</summary>
    public bool IsProvisional { get; } = Options.ReadAgain is not null && TestQuorum.IsHostIntercepted();

    /// <summary>The text of the settings has all but the password.</summary>
    public bool WasReplaced => $"{Final}" != $"{Options}" || Final.Password != Options.Password;

    /// <summary>The settings of a built host.</summary>
    public QuorumClientOptions Final =>
        IsProvisional && Options.ReadAgain!() is { } now ? now with { ReadAgain = Options.ReadAgain } : Options;

    public static AddedClient? Find(IServiceCollection services) =>
        services.FirstOrDefault(service => service.ServiceType == typeof(AddedClient))?.ImplementationInstance as AddedClient;
}
