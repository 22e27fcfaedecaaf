using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting;

/// <summary>The entry point for messages from other nodes. Refuses all messages unless it is open.</summary>
internal sealed class InboundPeers : IExtension
{
    /// <summary>The headers that were decoded last. Each member repeats the same two.</summary>
    private readonly KnownHeader?[] _headers = new KnownHeader[16];

    private uint _nextHeader;
    private volatile RemotePeers? _peers;
    private long _refused;

    public static InboundPeers Get(ActorSystem system) => system.WithExtension<InboundPeers, Provider>();

    public long RefusedCount => Interlocked.Read(ref _refused);

    public void Open(RemotePeers peers) => _peers = peers;

    public void Close() => _peers = null;

    /// <summary>Decodes and checks a message.</summary>
    /// <returns>The message for the receiving actor, or <see cref="RefusedMessage"/> if a check failed.</returns>
    public object Receive(string kind, ReadOnlyMemory<byte> bytes)
    {
        if (_peers is { } peers)
        {
            MessageHeader header = default;
            try
            {
                header = DecodeHeader(bytes, out var body);
                if (peers.Accept(header))
                {
                    peers.GetTraffic(header.From)?.RecordReceived(bytes.Length);
                    var message = MessageEncoding.Decode(kind, header, body);
                    return message is Greeting ? RefusedMessage.Instance : PeerRouting.ToActorMessage(header.From, message, bytes.Length);
                }
            }
            catch (MalformedMessageException e)
            {
                peers.LogRefusal(
                    header, new(RefusalKind.Malformed, $"a message from {PeerGate.NameOf(header)} is malformed: {e.Message}."));
            }
        }

        Interlocked.Increment(ref _refused);
        return RefusedMessage.Instance;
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

    /// <summary>The bytes begin with their length, so they cannot be the start of another header.</summary>
    private sealed record KnownHeader(byte[] Bytes, MessageHeader Header);

    private sealed class Provider : ExtensionIdProvider<InboundPeers>
    {
        public override InboundPeers CreateExtension(ExtendedActorSystem system) => new();
    }
}
