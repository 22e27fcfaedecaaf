namespace ActorQuorum.Remoting.Messages;

/// <summary>A placeholder for a received message that was refused or needs no handling. Actors ignore it.</summary>
internal sealed class RefusedMessage
{
    public static readonly RefusedMessage Instance = new();

    private RefusedMessage()
    {
    }
}
