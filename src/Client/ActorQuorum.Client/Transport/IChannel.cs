using ActorQuorum.Core.Clusters;
using Grpc.Core;

namespace ActorQuorum.Client.Transport;

/// <summary>Returns the authentication token for a call of a gRPC method, or null if it needs none.</summary>
/// <exception cref="RpcException">The login failed.</exception>
internal delegate ValueTask<string?> TokenSource(string method, bool isProbe, CancellationToken cancellationToken);

/// <summary>Opens a channel to an address. <paramref name="tokens"/> is null if the client has no user.</summary>
internal delegate IChannel ChannelFactory(string address, TokenSource? tokens, ClusterHeaderSource clusterHeader);

/// <summary>
/// Returns the header value that identifies the client's cluster, or null. A channel adds it to each call that lacks it, so that nodes of
/// other clusters reject the call.
/// </summary>
internal delegate string? ClusterHeaderSource();

/// <summary>
/// Carries gRPC calls to one address, over one connection at a time. It is the only part of the client that the deterministic simulation
/// replaces.
/// </summary>
internal interface IChannel : IDisposable
{
    /// <summary>Marks a call that must not wait for a login.</summary>
    const string ProbeHeader = "actorquorum-probe";

    CallInvoker Calls { get; }

    /// <summary>Whether any connection was ever established. If not, no call can have had an effect.</summary>
    bool HasEverConnected { get; }

    /// <summary>Whether the connection has had no response yet, but its handshake has made progress within the connect timeout.</summary>
    bool IsOpening { get; }

    /// <summary>The bytes that have arrived on all connections, including parts of messages.</summary>
    long ReceivedBytes { get; }

    /// <summary>Gives later calls a new connection, which may reach another node. Running calls keep the old one.</summary>
    void Reconnect();

    /// <summary>Makes one attempt on a separate connection without using the thread pool. It may block the calling thread.</summary>
    void CallWithoutPool(UrgentCall call);
}

/// <summary>A gRPC call that must work while the thread pool is starved, such as a lease renewal.</summary>
/// <param name="Method">The path of the gRPC method.</param>
/// <param name="Request">The encoded message.</param>
/// <param name="Token">The token of the current login, or null.</param>
/// <param name="DialNumber">Selects one of the IP addresses of the host name.</param>
/// <param name="Timeout">The time limit for connecting and getting the response.</param>
/// <param name="Done">
/// Called with the response, which is empty if the server rejected the call, and null if the server was not reached.
/// </param>
internal sealed record UrgentCall(string Method, byte[] Request, string? Token, uint DialNumber, TimeSpan Timeout, Action<byte[]?> Done)
{
    /// <summary>The cluster that must handle the call. It is checked because a restored copy of the cluster has the same leases.</summary>
    public ClusterFingerprint? Cluster { get; init; }
}

/// <summary>A call was not sent, because there was no usable connection.</summary>
internal sealed class NotConnectedException(string message, Exception? cause, bool isTlsError) : IOException(message, cause)
{
    public bool IsTlsError => isTlsError;
}
