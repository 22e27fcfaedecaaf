namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// The Aspire resource for a single-node ActorQuorum cluster, which runs as an <c>aq run</c> process. Create it with <c>AddActorQuorum</c>.
/// </summary>
public sealed class ActorQuorumResource : ExecutableResource, IResourceWithConnectionString
{
    internal const string ClientEndpointName = "client";
    internal const string PeerEndpointName = "peer";

    internal ActorQuorumResource(string name, string command, string workingDirectory)
        : base(name, command, workingDirectory) => ClientEndpoint = new(this, ClientEndpointName);

    /// <summary>The endpoint for clients, which also serves the web page.</summary>
    public EndpointReference ClientEndpoint { get; }

    /// <summary>The connection string for <c>AddQuorumClient</c>.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"Endpoints={ClientEndpoint.Property(EndpointProperty.HostAndPort)}");
}
