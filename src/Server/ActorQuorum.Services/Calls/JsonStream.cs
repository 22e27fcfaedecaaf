namespace ActorQuorum.Server.Calls;

/// <summary>Lets a service write the messages of a JSON gateway stream directly to the response body, as watches do.</summary>
/// <param name="RecordSent">Records a sent message's size in the metrics.</param>
/// <param name="Chunks">Frames each message as an HTTP chunk, or null if the server does the framing.</param>
internal sealed record JsonStream(Action<int> RecordSent, IMessageFraming? Chunks);

/// <summary>Marks the boundaries of each message in a response body.</summary>
internal interface IMessageFraming
{
    /// <summary>
    /// Starts a message. The caller must then write exactly <paramref name="sizeBytes"/> bytes, and call <see cref="End"/>.
    /// </summary>
    void Begin(long sizeBytes);

    void End();
}
