namespace ActorQuorum.Capabilities;

/// <summary>A node that knows whether its connections to other members use TLS.</summary>
internal interface IPeerTlsNode
{
    bool UsesPeerTls { get; }
}
