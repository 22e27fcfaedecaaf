using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting.Lanes;

/// <summary>A connection to which an <see cref="OutboundLane"/> can write frames directly. Any thread can write.</summary>
internal interface ILaneConnection
{
    Address RemoteAddress { get; }

    /// <summary>Returns false if the connection is closed.</summary>
    bool TryWrite(in RemoteFrame frame);
}

/// <summary>An actor of another member, with its path pre-encoded for a <see cref="RemoteFrame"/>.</summary>
internal sealed class RemoteReceiver(IActorRef actor)
{
    public IActorRef Actor { get; } = actor;

    public byte[] Recipient { get; } = RemoteFrame.EncodeRecipient(actor);
}

/// <summary>
/// The sending side of the fast path (see <see cref="PeerLanes"/>) to one member. It switches between Akka.Remote and direct writes without
/// reordering messages.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>At first, messages are numbered and sent through Akka.Remote's endpoint actors, which open the connection.</item>
/// <item>When the transport reports that the newest of them has been written, none is left in a mailbox, so the lane opens on that
/// connection.</item>
/// <item>Later messages are written to the connection directly, on the sender's thread.</item>
/// <item>When the connection closes, the lane falls back to the first step.</item>
/// </list>
/// </remarks>
internal sealed class OutboundLane(Address peer, PeerTraffic traffic)
{
    /// <summary>
    /// The message that this thread has just serialized. An endpoint actor serializes a message and writes its frame in one call, so
    /// <see cref="OnWritten"/> finds it here.
    /// </summary>
    [ThreadStatic]
    private static PeerEnvelope? s_serialized;

    private readonly Lock _gate = new();
    private volatile ILaneConnection? _connection;
    private long _lastNumber;

    public bool IsOpen => _connection is not null;

    /// <summary>Encodes a message that goes through Akka.Remote's endpoint actors.</summary>
    public static byte[] Serialize(PeerEnvelope envelope)
    {
        var message = MessageEncoding.CreateSized(envelope.Header, envelope.Message);
        envelope.Lane?.RecordSent(message, isOnLane: false);

        // Store the envelope without its message, so that the thread does not keep the message in memory.
        s_serialized = envelope with { Message = Greeting.Instance };
        return message.ToArray();
    }

    /// <summary>
    /// Called by a transport when it has accepted a frame from Akka.Remote. If the frame holds the last message that a lane sent through
    /// Akka.Remote, that lane opens on the connection.
    /// </summary>
    public static void OnWritten(ILaneConnection connection, ReadOnlyMemory<byte> frame)
    {
        var envelope = s_serialized;
        s_serialized = null;
        if (envelope?.Lane is { } lane && RemoteFrame.TryRead(frame, out _)) lane.Open(connection, envelope.Number);
    }

    public void Send(RemoteReceiver receiver, byte[] header, PeerMessage message)
    {
        if (_connection is { } connection)
        {
            var sized = MessageEncoding.CreateSized(header, message);
            if (connection.TryWrite(new(receiver.Recipient, sized)))
            {
                RecordSent(sized, isOnLane: true);
                return;
            }
        }

        lock (_gate)
        {
            _connection = null;
            receiver.Actor.Tell(new PeerEnvelope(header, message) { Lane = this, Number = ++_lastNumber }, ActorRefs.NoSender);
        }
    }

    private void RecordSent(in SizedMessage message, bool isOnLane)
    {
        traffic.RecordSent(message.SizeBytes);
        traffic.RecordPath(isOnLane);
    }

    private void Open(ILaneConnection connection, long writtenNumber)
    {
        if (connection.RemoteAddress.Host != peer.Host || connection.RemoteAddress.Port != peer.Port) return;
        lock (_gate)
        {
            if (writtenNumber == _lastNumber) _connection = connection;
        }
    }
}
