using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting.Lanes;

/// <summary>A connection that takes the frames of a lane. Any thread can write.</summary>
internal interface ILaneConnection
{
    Address RemoteAddress { get; }

    /// <summary>Returns false if the connection is closed.</summary>
    bool TryWrite(in RemoteFrame frame);
}

/// <summary>An actor of another member.</summary>
internal sealed class RemoteReceiver(IActorRef actor)
{
    public IActorRef Actor { get; } = actor;

    public byte[] Recipient { get; } = RemoteFrame.EncodeRecipient(actor);
}

/// <summary>
/// Sends the messages for one member, in order. They go through Akka.Remote's endpoints until these have written the newest one. The
/// lane then writes to the same connection itself, until that connection closes.
/// </summary>
internal sealed class OutboundLane(Address peer, PeerTraffic traffic)
{
    /// <summary>An endpoint serializes a message and writes its frame in one call. This is the message in between.</summary>
    [ThreadStatic]
    private static PeerEnvelope? s_serialized;

    private readonly Lock _gate = new();
    private volatile ILaneConnection? _connection;
    private long _lastNumber;

    public bool IsOpen => _connection is not null;

    /// <summary>Encodes a message for an endpoint.</summary>
    public static byte[] Serialize(PeerEnvelope envelope)
    {
        var message = MessageEncoding.Measure(envelope.Header, envelope.Message);
        envelope.Lane?.Count(message, isOnLane: false);

        // Without the message, so that a thread does not keep it in memory.
        s_serialized = envelope with { Message = Greeting.Instance };
        return message.ToArray();
    }

    /// <summary>A transport calls this when it has accepted a frame from Akka.Remote.</summary>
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
            var sized = MessageEncoding.Measure(header, message);
            if (connection.TryWrite(new(receiver.Recipient, sized)))
            {
                Count(sized, isOnLane: true);
                return;
            }
        }

        lock (_gate)
        {
            _connection = null;
            receiver.Actor.Tell(new PeerEnvelope(header, message) { Lane = this, Number = ++_lastNumber }, ActorRefs.NoSender);
        }
    }

    private void Count(in SizedMessage message, bool isOnLane)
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
