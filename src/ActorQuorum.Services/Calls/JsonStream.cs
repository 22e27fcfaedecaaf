namespace ActorQuorum.Server.Calls;

/// <summary>Lets a service write a message of a JSON stream to the body itself.</summary>
/// <param name="RecordSent">Counts the message.</param>
/// <param name="Chunks">Frames the message, or is null if the server does that.</param>
internal sealed record JsonStream(Action<int> RecordSent, IMessageFraming? Chunks);

internal interface IMessageFraming
{
    /// <summary>Write exactly this many bytes next, and then call <see cref="End"/>.</summary>
    void Begin(long sizeBytes);

    void End();
}
