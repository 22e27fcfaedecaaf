namespace ActorQuorum.Configuration;

/// <summary>Settings for the periodic backups that a node saves automatically (<c>backup</c>).</summary>
public sealed record BackupOptions
{
    /// <summary>The directory for the backups, outside the data directory. Null for no backups (<c>backup.directory</c>).</summary>
    public string? Directory { get; init; }

    /// <summary>The time between two backups (<c>backup.period</c>).</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromHours(6);

    /// <summary>How many backups of this member are kept in the directory (<c>backup.keep</c>).</summary>
    public int Keep { get; init; } = 8;

    /// <summary>An executable that is run with the path of each verified backup as its argument, or null (<c>backup.command</c>).</summary>
    public string? Command { get; init; }

    /// <summary>How long <see cref="Command"/> may run (<c>backup.command-timeout</c>).</summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromHours(1);
}
