using ActorQuorum.Client.Transport;
using ActorQuorum.Stores;

namespace ActorQuorum.Client;

/// <summary>Connects each client that a simulated program creates to the simulated cluster.</summary>
internal interface IClientNetwork
{
    /// <summary>Replaces the addresses, and drops the certificates and the login.</summary>
    QuorumClientOptions Redirect(QuorumClientOptions options);

    IChannel Open(string address, TokenSource? tokens, MarkSource marks);

    IStoreGateway Decorate(IStoreGateway gateway);
}
