using ActorQuorum.Remoting.Lanes;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// A peer message with its encoded header, as sent through Akka.Remote's endpoint actors while the direct path (<see cref="OutboundLane"/>)
/// is not open. <see cref="PeerSerializer"/> serializes it.
/// </summary>
internal sealed record PeerEnvelope(ReadOnlyMemory<byte> Header, PeerMessage Message)
{
    public OutboundLane? Lane { get; init; }

    /// <summary>The message's sequence number in its lane, which opens once its newest message has been written.</summary>
    public long Number { get; init; }
}
