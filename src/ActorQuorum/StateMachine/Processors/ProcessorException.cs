namespace ActorQuorum.Processors;

/// <summary>
/// Thrown by a <see cref="ProcessorHandler"/> to reject a command. The command's changes are discarded, and the caller gets the message.
/// Any other exception also discards the changes, but its details are only logged.
/// </summary>
public class ProcessorException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">Why the command is rejected. Only the first 1000 characters are sent.</param>
    /// <param name="innerException">The cause, if there is one. It is not sent to the caller.</param>
    public ProcessorException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
