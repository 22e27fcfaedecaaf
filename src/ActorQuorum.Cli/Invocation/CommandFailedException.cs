namespace ActorQuorum.Cli.Invocation;

/// <summary>Ends the command with an exit code and one line on standard error.</summary>
internal sealed class CommandFailedException : Exception
{
    public CommandFailedException(int exitCode, string message, Exception? innerException = null)
        : base(message, innerException) => ExitCode = exitCode;

    public int ExitCode { get; }
}
