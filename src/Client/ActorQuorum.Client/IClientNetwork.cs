using ActorQuorum.Client.Transport;
using ActorQuorum.Stores;

namespace ActorQuorum.Client;

/// <summary>
/// The hook through which the TestKit's deterministic simulation connects each <see cref="QuorumClient"/> that a simulated application
/// creates to the simulated cluster. The client finds it in the ambient scheduling context.
/// </summary>
internal interface IClientNetwork : IGatewayObserver
{
    /// <summary>Returns options with the simulated cluster's addresses, and without certificates or credentials.</summary>
    QuorumClientOptions Redirect(QuorumClientOptions options);

    IChannel Open(string address, TokenSource? tokens, ClusterHeaderSource clusterHeader);
}
