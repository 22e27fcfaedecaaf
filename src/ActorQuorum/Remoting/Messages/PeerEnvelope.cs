namespace ActorQuorum.Remoting.Messages;

/// <summary>An outgoing message with its pre-encoded header. <see cref="PeerSerializer"/> serializes it.</summary>
internal sealed record PeerEnvelope(ReadOnlyMemory<byte> Header, PeerMessage Message, PeerTraffic? Traffic = null);

/// <summary>A placeholder for a received message that was refused or needs no handling. Actors ignore it.</summary>
internal sealed class RefusedMessage
{
    public static readonly RefusedMessage Instance = new();

    private RefusedMessage()
    {
    }
}
