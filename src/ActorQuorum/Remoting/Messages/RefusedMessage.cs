namespace ActorQuorum.Remoting.Messages;

/// <summary>What the deserializer returns for a received peer message that was rejected or needs no handling. Actors ignore it.</summary>
internal sealed class RefusedMessage
{
    public static readonly RefusedMessage Instance = new();

    private RefusedMessage()
    {
    }
}
