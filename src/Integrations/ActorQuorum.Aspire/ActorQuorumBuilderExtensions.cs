using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Adds ActorQuorum to an Aspire app host.</summary>
public static class ActorQuorumBuilderExtensions
{
    private const string EnvironmentPrefix = "ACTORQUORUM__";

    /// <summary>
    /// Runs a single ActorQuorum node for local development, with its data in memory. The resource is excluded when the application is
    /// published.
    /// </summary>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">The name of the resource, and of its connection string.</param>
    /// <param name="port">The port for clients, or null for any free one.</param>
    /// <param name="command">The path of the <c>aq</c> executable, if it is not on the <c>PATH</c>.</param>
    /// <returns>The builder of the resource. It is healthy once the node serves clients.</returns>
    public static IResourceBuilder<ActorQuorumResource> AddActorQuorum(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, string command = "aq")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(command);
        var resource = new ActorQuorumResource(name, command, builder.AppHostDirectory);
        var peer = new EndpointReference(resource, ActorQuorumResource.PeerEndpointName);
        return builder.AddResource(resource)
            .WithArgs("run")
            .WithHttpEndpoint(port, name: ActorQuorumResource.ClientEndpointName)
            .WithEndpoint(scheme: "tcp", name: ActorQuorumResource.PeerEndpointName)
            .WithEnvironment($"{EnvironmentPrefix}NODE__NAME", "n1")
            .WithEnvironment($"{EnvironmentPrefix}CLUSTER__ID", name)
            .WithEnvironment($"{EnvironmentPrefix}CLUSTER__MEMBERS__N1__CLIENT", OnLoopback(resource.ClientEndpoint))
            .WithEnvironment($"{EnvironmentPrefix}CLUSTER__MEMBERS__N1__PEER", OnLoopback(peer))
            .WithEnvironment($"{EnvironmentPrefix}STORAGE__KIND", "memory")
            .WithHttpHealthCheck("/readyz", endpointName: ActorQuorumResource.ClientEndpointName)
            .ExcludeFromManifest();
    }

    /// <summary>Keeps the node's data between runs.</summary>
    /// <param name="builder">The builder of the resource.</param>
    /// <param name="path">The directory. A relative path is resolved against the app host's folder.</param>
    /// <returns>The same builder.</returns>
    public static IResourceBuilder<ActorQuorumResource> WithDataDirectory(this IResourceBuilder<ActorQuorumResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        return builder.WithEnvironment($"{EnvironmentPrefix}STORAGE__KIND", "disk")
            .WithEnvironment($"{EnvironmentPrefix}NODE__DATA_DIR", Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory));
    }

    private static ReferenceExpression OnLoopback(EndpointReference endpoint) =>
        ReferenceExpression.Create($"127.0.0.1:{endpoint.Property(EndpointProperty.TargetPort)}");
}
