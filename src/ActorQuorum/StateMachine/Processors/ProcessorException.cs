namespace ActorQuorum.Processors;

/// <summary>
/// Thrown by a handler to refuse a command. The command's changes are discarded, and the caller gets the message. The message is part of
/// the result, so it must be the same on every node. Any other exception also discards the changes, but is only logged and not returned
/// to the caller, because its message can differ between nodes.
/// </summary>
public class ProcessorException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">
    /// Why the command is refused. The message must be the same on every node. Only the first 1000 characters are sent.
    /// </param>
    /// <param name="innerException">The cause, if there is one. It is not sent to the caller.</param>
    public ProcessorException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
