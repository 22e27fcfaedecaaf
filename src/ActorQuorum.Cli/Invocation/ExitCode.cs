namespace ActorQuorum.Cli.Invocation;

/// <summary>The exit codes of the command (docs/reference/command-line.md).</summary>
internal static class ExitCode
{
    public const int Ok = 0;

    /// <summary>The command failed. Standard error has the reason.</summary>
    public const int Failed = 1;

    /// <summary>The command line or a configuration file is invalid.</summary>
    public const int Usage = 2;

    /// <summary>The cluster is unavailable: it has no leader, did not respond in time, or has no reachable endpoint.</summary>
    public const int NoQuorum = 3;

    /// <summary>A write was sent, but no response arrived. The write may still take effect.</summary>
    public const int OutcomeUnknown = 4;

    /// <summary>
    /// Only for <c>vote</c>: no majority is reachable. This code can share its value with <see cref="OutcomeUnknown"/>, because
    /// <c>vote</c> never writes.
    /// </summary>
    public const int NoMajority = 4;

    /// <summary>Only for <c>vote</c>: another live node has the same name.</summary>
    public const int NameTaken = 5;
}
