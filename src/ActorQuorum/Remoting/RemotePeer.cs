using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting;

/// <summary>
/// One other member as <see cref="RemotePeers"/> sees it: references to its actors, the cached message headers for it, and its connection
/// state. The state is written under the owner's lock, and read without a lock.
/// </summary>
internal sealed class RemotePeer
{
    private readonly Dictionary<string, RemoteReceiver> _receivers;
    private readonly PeerOptions _self;
    private volatile Headers _headers;

    /// <summary>Resolves the member's actors. This relies on all members using the same actor system name.</summary>
    /// <exception cref="ArgumentException">The address is not host:port.</exception>
    public RemotePeer(ExtendedActorSystem system, PeerOptions self, MemberId id, PeerAddress address)
    {
        var at = HostAndPort.ParseRemote(address.Address);
        (_self, Id, Name) = (self, id, address.Name.Length > 0 ? address.Name : id.ToString());
        HasHostName = at.HasName;
        Address = new Address(system.Provider.DefaultAddress.Protocol, system.Name, at.UriHost, at.Port);

        // These references do not contain the uid of a process, so they stay valid when the member restarts.
        var user = new RootActorPath(Address) / "user";
        _receivers = PeerRouting.Receivers.ToDictionary(
            name => name, name => new RemoteReceiver(system.Provider.ResolveActorRef((user / name).ToString())));
        _headers = new(self.CreateHeader(id));
        Lane = new(Address, Traffic);
        IsThisNode = Address.Equals(system.Provider.DefaultAddress);
    }

    public MemberId Id { get; }

    public string Name { get; }

    public Address Address { get; }

    /// <summary>Whether the member has this node's address. If so, it is an earlier run of this node or is misconfigured.</summary>
    public bool IsThisNode { get; }

    /// <summary>Whether the peer connected as an unknown node, and has not been registered as a member yet.</summary>
    public bool IsUnknown { get; set; }

    public volatile bool IsConnected;

    /// <summary>The random id of the member's process. Zero if no message has arrived since the connection was last lost.</summary>
    public ulong Process
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The highest feature level that the member supports, according to its last message. Zero if no message has arrived since the
    /// connection was last lost.
    /// </summary>
    public volatile int SupportedLevel;

    /// <inheritdoc cref="IPeers.TakesBackups"/>
    public bool? TakesBackups { get; set; }

    /// <summary>The connection state that was last logged. Null if none was logged.</summary>
    public bool? LoggedAsConnected { get; set; }

    /// <summary>The last logged detail: the resolved address, or why the member cannot be reached.</summary>
    public string? LoggedDetail { get; set; }

    /// <summary>Whether the member is dialled by a host name.</summary>
    public bool HasHostName { get; }

    public PeerTraffic Traffic { get; } = new();

    /// <summary>The fast path that writes messages directly to the connection once Akka.Remote has opened it.</summary>
    public OutboundLane Lane { get; }

    public void Tell(PeerMessage message)
    {
        var headers = _headers;
        if (headers.LastAuthPosition != _self.GetLastAuthPosition()) _headers = headers = new(_self.CreateHeader(Id));
        var header = PeerRouting.IncludesContact(message) ? headers.Full : headers.Short;
        Lane.Send(_receivers[PeerRouting.ActorFor(message)], header, message);
    }

    /// <summary>A header, encoded with and without the sender's name and address.</summary>
    private sealed class Headers(MessageHeader header)
    {
        public LogPosition LastAuthPosition { get; } = header.LastAuthPosition;

        public byte[] Full { get; } = MessageEncoding.EncodeHeader(header);

        public byte[] Short { get; } = MessageEncoding.EncodeHeader(header with { Contact = null });
    }
}
