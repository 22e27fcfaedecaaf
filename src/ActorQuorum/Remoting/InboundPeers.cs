using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting;

/// <summary>The entry point for messages from other nodes. Refuses all messages unless it is open.</summary>
internal sealed class InboundPeers : IExtension
{
    private volatile RemotePeers? _peers;
    private long _refused;

    public static InboundPeers Get(ActorSystem system) => system.WithExtension<InboundPeers, Provider>();

    public long RefusedCount => Interlocked.Read(ref _refused);

    public void Open(RemotePeers peers) => _peers = peers;

    public void Close() => _peers = null;

    /// <summary>Decodes and checks a message.</summary>
    /// <returns>The message for the receiving actor, or <see cref="RefusedMessage"/> if a check failed.</returns>
    public object Receive(string kind, ReadOnlySpan<byte> bytes)
    {
        if (_peers is { } peers)
        {
            MessageHeader header = default;
            try
            {
                header = MessageEncoding.DecodeHeader(bytes, out var body);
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

    private sealed class Provider : ExtensionIdProvider<InboundPeers>
    {
        public override InboundPeers CreateExtension(ExtendedActorSystem system) => new();
    }
}
