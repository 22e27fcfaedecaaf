namespace ActorQuorum.Remoting.Messages;

/// <summary>The deserializer's result for a received peer message that was rejected or needs no handling. Actors ignore it.</summary>
internal sealed class IgnoredMessage
{
    public static readonly IgnoredMessage Instance = new();

    private IgnoredMessage()
    {
    }
}
