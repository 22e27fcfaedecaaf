using Microsoft.Extensions.Logging;

namespace ActorQuorum.Configuration;

internal enum LogFormat
{
    Text,

    /// <summary>One JSON object per line.</summary>
    Json,
}

/// <summary>Log levels for parts of the node (<c>logging.levels</c>). Null means <c>logging.level</c>.</summary>
internal sealed record CategoryLevels
{
    /// <summary>Node startup, shutdown and failures.</summary>
    public LogLevel? Node { get; init; }

    /// <summary>Roles, votes, terms and replication.</summary>
    public LogLevel? Election { get; init; }

    public LogLevel? Storage { get; init; }

    /// <summary>Connections between members.</summary>
    public LogLevel? Transport { get; init; }

    /// <summary>
    /// Changes of the Raft role, and the operator's scripts that run on those changes (<c>roles</c>). If null, role changes use the level
    /// of <see cref="Election"/>.
    /// </summary>
    public LogLevel? Roles { get; init; }

    public LogLevel? Server { get; init; }

    public LogLevel? Audit { get; init; }

    public LogLevel? SlowRequests { get; init; }

    /// <summary>The process that runs the node, such as the command line.</summary>
    public LogLevel? Process { get; init; }

    /// <summary>The HTTP server that hosts the client API.</summary>
    public LogLevel? Http { get; init; } = LogLevel.Warning;
}

/// <summary>
/// The logging settings of the <c>aq</c> command (<c>logging</c>). An application that embeds a node passes its own logger factory instead.
/// </summary>
internal sealed record LoggingOptions
{
    public LogLevel Level { get; init; } = LogLevel.Information;

    public CategoryLevels Levels { get; init; } = new();

    public LogFormat ConsoleFormat { get; init; } = LogFormat.Text;

    /// <summary>An additional log file (<c>logging.file</c>); null to log only to the console.</summary>
    public LogFileOptions? File { get; init; }
}

/// <summary>The settings of a rotating log file (<c>logging.file</c>).</summary>
internal sealed record LogFileOptions
{
    /// <summary>The path, relative to the current directory (<c>logging.file.path</c>).</summary>
    public required string Path { get; init; }

    public LogFormat Format { get; init; } = LogFormat.Text;

    /// <summary>The size at which the file is rotated (<c>logging.file.size-limit</c>).</summary>
    public long SizeLimitBytes { get; init; } = 64L << 20;

    /// <summary>The number of files to keep (<c>logging.file.keep</c>).</summary>
    public int Keep { get; init; } = 8;
}
