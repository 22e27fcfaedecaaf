using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.Client.Transport;

/// <summary>Returns the token that a call of a method must carry, or null.</summary>
/// <exception cref="RpcException">The login failed.</exception>
internal delegate ValueTask<string?> TokenSource(string method, bool isProbe, CancellationToken cancellationToken);

/// <summary>Opens a channel to an address. Without a user, there is no source of tokens.</summary>
internal delegate IChannel ChannelFactory(string address, TokenSource? tokens, MarkSource marks);

/// <summary>Returns the mark of the client's cluster, or null. A channel adds it to each call that has none.</summary>
internal delegate string? MarkSource();

/// <summary>Carries calls to one address, over one connection at a time. This is all that the simulator replaces in the client.</summary>
internal interface IChannel : IDisposable
{
    /// <summary>Marks a call that must not wait for a login.</summary>
    const string ProbeHeader = "actorquorum-probe";

    CallInvoker Calls { get; }

    /// <summary>If this is false, no call can have had an effect.</summary>
    bool HasEverConnected { get; }

    /// <summary>Whether the connection has had no response yet, but its handshake has made a step within the time for a dial.</summary>
    bool IsOpening { get; }

    /// <summary>The bytes that have arrived on all connections, including parts of messages.</summary>
    long ReceivedBytes { get; }

    /// <summary>Gives later calls a new connection, which may reach another node. Running calls keep the old one.</summary>
    void Reconnect();

    /// <summary>Makes one attempt on a connection of its own. It may block the calling thread.</summary>
    void CallWithoutPool(UrgentCall call);
}

/// <param name="Method">The path of the gRPC method.</param>
/// <param name="Request">The encoded message.</param>
/// <param name="Token">The token of the current login, or null.</param>
/// <param name="DialNumber">Selects one of a name's addresses.</param>
/// <param name="Timeout">The time for the connection and the answer.</param>
/// <param name="Done">Gets the answer. It is empty if the server has refused the call, and null if the server was not reached.</param>
internal sealed record UrgentCall(string Method, byte[] Request, string? Token, uint DialNumber, TimeSpan Timeout, Action<byte[]?> Done)
{
    /// <summary>The client's cluster. A restored copy of it has the same leases.</summary>
    public ClusterMark? Cluster { get; init; }
}

/// <summary>A call was not sent, because there was no usable connection.</summary>
internal sealed class NotConnectedException(string message, Exception? cause, bool isTlsError) : IOException(message, cause)
{
    public bool IsTlsError => isTlsError;
}
