using ActorQuorum.Remoting.Lanes;

namespace ActorQuorum.Remoting.Messages;

/// <summary>A message with its encoded header, on its way through Akka.Remote's endpoints.</summary>
internal sealed record PeerEnvelope(ReadOnlyMemory<byte> Header, PeerMessage Message)
{
    public OutboundLane? Lane { get; init; }

    /// <summary>Counts the messages that the lane has given to the endpoints.</summary>
    public long Number { get; init; }
}
