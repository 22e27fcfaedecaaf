using System.Collections.Concurrent;
using System.Net;
using ActorQuorum.Platform.Certificates;
using Akka.Actor;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// The Akka extension through which <see cref="RemotePeers"/> inspects the open connections of the <see cref="SocketTransport"/>: their
/// send queues, progress, resolved addresses and TLS state. It is needed because Akka.Remote gives no access to its transports.
/// </summary>
internal sealed class PeerSocketRegistry : IExtension
{
    private readonly ConcurrentDictionary<(string? Host, int? Port), MembershipAnnouncement> _announcements = new();
    private volatile IEnumerable<SocketAssociation> _open = [];

    /// <summary>The certificates of these sockets. Null without TLS.</summary>
    public PortTls? Tls { get; set; }

    /// <summary>Whether the node uses these sockets, and not a custom transport.</summary>
    public bool IsInUse { get; private set; }

    public bool IsSlowFrameArriving => _open.Any(association => association.Progress.IsSlowFrameArriving);

    public static PeerSocketRegistry Get(ActorSystem system) => system.WithExtension<PeerSocketRegistry, Provider>();

    /// <summary>Registers the transport's connections.</summary>
    /// <param name="open">A live view of the open connections, which any thread can enumerate.</param>
    public void Observe(IEnumerable<SocketAssociation> open)
    {
        _open = open;
        IsInUse = true;
    }

    public PeerQueue MeasureQueue(Address peer) => Find(peer)
        .Select(association => association.Queue)
        .Aggregate(default(PeerQueue), (sum, queue) => new(sum.Messages + queue.Messages, sum.Bytes + queue.Bytes));

    /// <summary>Returns how long ago a member confirmed that it is still receiving a large frame, or null.</summary>
    public TimeSpan? GetReceiptAge(Address peer) => Find(peer).Min(association => association.Progress.ReceiptAge);

    /// <summary>Returns the address that a connected member's name resolved to, or null.</summary>
    public IPAddress? FindResolved(Address peer) =>
        Find(peer).Select(association => association.Resolved).OfType<IPAddress>().FirstOrDefault();

    /// <inheritdoc cref="PeerConnection.Announcement"/>
    public MembershipAnnouncement? FindAnnouncement(Address peer) => _announcements.GetValueOrDefault((peer.Host, peer.Port));

    public void RecordAnnouncement(Address peer, MembershipAnnouncement announcement) =>
        _announcements[(peer.Host, peer.Port)] = announcement;

    private IEnumerable<SocketAssociation> Find(Address peer) =>
        _open.Where(association => association.RemoteAddress.Host == peer.Host && association.RemoteAddress.Port == peer.Port);

    private sealed class Provider : ExtensionIdProvider<PeerSocketRegistry>
    {
        public override PeerSocketRegistry CreateExtension(ExtendedActorSystem system) => new();
    }
}
