namespace ActorQuorum.Cli.Invocation;

/// <summary>Ends the command with an exit code and one line on standard error.</summary>
internal sealed class CommandFailedException(int exitCode, string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Creates an error with the general exit code, <see cref="Invocation.ExitCode.Failed"/>.</summary>
    public CommandFailedException(string message, Exception? cause = null)
        : this(Invocation.ExitCode.Failed, message, cause)
    {
    }

    public int ExitCode => exitCode;

    /// <summary>Creates the error for an invalid command line or configuration.</summary>
    public static CommandFailedException Usage(string message, Exception? cause = null) => new(Invocation.ExitCode.Usage, message, cause);
}
