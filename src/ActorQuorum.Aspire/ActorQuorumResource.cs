namespace Aspire.Hosting.ApplicationModel;

/// <summary>A cluster of one node, which runs as a process of <c>aq</c>.</summary>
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
