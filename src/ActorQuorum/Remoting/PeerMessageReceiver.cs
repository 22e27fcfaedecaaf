using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting;

/// <summary>
/// The Akka extension that decodes and validates every message from another node before an actor sees it. Messages arrive either from
/// <see cref="PeerSerializer"/>, which Akka.Remote calls, or directly from the transport through a <i>lane</i> (<see cref="PeerLanes"/>), a
/// fast path that bypasses Akka.Remote's actors. All messages are rejected before <see cref="Open"/> and after <see cref="Close"/>.
/// </summary>
internal sealed class PeerMessageReceiver(ExtendedActorSystem system) : IExtension
{
    /// <summary>A cache of recently decoded headers. Each member keeps sending the same two, with and without its address.</summary>
    private readonly KnownHeader?[] _headers = new KnownHeader[16];

    /// <summary>
    /// The node's receiving actors, by their path without the address, because other members may dial this node by any host name.
    /// </summary>
    private volatile (byte[] Path, IActorRef Actor)[] _receivers = [];

    private uint _nextHeader;
    private volatile RemotePeers? _peers;
    private long _rejectedCount;

    public static PeerMessageReceiver Get(ActorSystem system) => system.WithExtension<PeerMessageReceiver, Provider>();

    public long RejectedCount => Interlocked.Read(ref _rejectedCount);

    public void Open(RemotePeers peers)
    {
        _receivers =
        [
            .. PeerRouting.Receivers
                .Select(name => (Path: Encoding.UTF8.GetBytes($"/user/{name}"), Actor: (IActorRef)system.Guardian.GetChild([name])))
                .Where(receiver => receiver.Actor is ActorRefWithCell),
        ];
        _peers = peers;
        PeerLanes.Get(system).Receiver = TryDeliver;
    }

    public void Close() => _peers = null;

    /// <summary>Decodes and validates a message.</summary>
    /// <param name="manifest">The manifest, a two-letter code from <see cref="MessageEncoding.GetManifest"/>.</param>
    /// <param name="bytes">The header and the message.</param>
    /// <param name="isBorrowed">
    /// Whether the bytes are in the transport's buffer, and so must be copied if they are needed after this call.
    /// </param>
    /// <returns>The message for the receiving actor, or else <see cref="FromForeignNode"/> or <see cref="IgnoredMessage"/>.</returns>
    public object Receive(string manifest, ReadOnlyMemory<byte> bytes, bool isBorrowed = false)
    {
        MemoryBudget.RecordMessage(bytes.Length);
        if (_peers is { } peers)
        {
            MessageHeader header = default;
            try
            {
                header = DecodeHeader(bytes, out var body);

                // Only a leader sends AppendEntries, Heartbeat and SnapshotOffer.
                if (peers.Accept(header, isFromLeader: manifest is "AE" or "HB" or "SO"))
                {
                    var traffic = peers.GetTraffic(header.From);
                    traffic?.RecordReceived(bytes.Length);

                    // Only a lane passes the transport's own buffer, so isBorrowed shows which way the message came.
                    traffic?.RecordPath(isOnLane: isBorrowed);
                    var message = isBorrowed
                        ? MessageEncoding.DecodeCopy(manifest, header, body)
                        : MessageEncoding.Decode(manifest, header, body);

                    // A Greeting only opens the connection.
                    return message is Greeting ? IgnoredMessage.Instance : PeerRouting.ToActorMessage(header.From, message, bytes.Length);
                }

                // Pass on a foreign node's Heartbeat or RequestVote, which shows that its cluster expects a member here.
                if (manifest is "HB" or "RV" && peers.IsForeignNode(header)
                    && MessageEncoding.Decode(manifest, header, body) is Consensus(var raftMessage))
                {
                    Interlocked.Increment(ref _rejectedCount);
                    return new FromForeignNode(header, raftMessage) { SizeBytes = bytes.Length };
                }
            }
            catch (MalformedMessageException e)
            {
                peers.LogRejection(
                    header, new(
                        PeerRejectionKind.Malformed, $"a message from {PeerMessageValidator.NameOf(header)} is malformed: {e.Message}."));
            }
        }

        Interlocked.Increment(ref _rejectedCount);
        return IgnoredMessage.Instance;
    }

    private bool TryDeliver(ReceivedFrame frame)
    {
        if (FindReceiver(frame.Path.Span) is not { } receiver) return false;
        var message = Receive(MessageEncoding.ReadManifest(frame.Manifest.Span), frame.Message, isBorrowed: true);
        if (message is not IgnoredMessage) receiver.Tell(message, ActorRefs.NoSender);
        return true;
    }

    private IActorRef? FindReceiver(ReadOnlySpan<byte> path)
    {
        // Expect scheme://address/user/name, which has four slashes.
        if (path.Count((byte)'/') != 4) return null;
        foreach (var receiver in _receivers)
            if (path.EndsWith(receiver.Path))
                return receiver.Actor;
        return null;
    }

    private MessageHeader DecodeHeader(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> body)
    {
        foreach (var known in _headers)
        {
            if (known is null || !bytes.Span.StartsWith(known.Bytes)) continue;
            body = bytes[known.Bytes.Length..];
            return known.Header;
        }

        var header = MessageEncoding.DecodeHeader(bytes, out body);
        Volatile.Write(ref _headers[_nextHeader++ % _headers.Length], new(bytes[..^body.Length].ToArray(), header));
        return header;
    }

    /// <summary>A cached header. Its bytes begin with their length, so they cannot be a prefix of another header.</summary>
    private sealed record KnownHeader(byte[] Bytes, MessageHeader Header);

    private sealed class Provider : ExtensionIdProvider<PeerMessageReceiver>
    {
        public override PeerMessageReceiver CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
