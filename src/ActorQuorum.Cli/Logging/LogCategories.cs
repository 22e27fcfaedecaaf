using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using Microsoft.Extensions.Logging;
using Serilog.Events;
using Serilog.Extensions.Logging;

namespace ActorQuorum.Cli.Logging;

/// <summary>Maps each setting in <c>logging.levels</c> to the logger categories that it controls.</summary>
internal static class LogCategories
{
    public const string Election = "ActorQuorum.Election";

    /// <summary>Returns each source with its level, which is null unless it is overridden. Source names match by prefix.</summary>
    public static (string Source, LogLevel? Level)[] GetLevels(CategoryLevels levels) =>
    [
        ("ActorQuorum.Node", levels.Node),
        (Election, levels.Election),
        ("ActorQuorum.Storage", levels.Storage),
        ("ActorQuorum.Transport", levels.Transport),
        ("ActorQuorum.Roles", levels.Roles),
        ("ActorQuorum.Server", levels.Server),
        (LogCategory.Audit, levels.Audit),
        (LogCategory.SlowRequests, levels.SlowRequests),
        ("ActorQuorum.Cli", levels.Process),
        ("Microsoft", levels.Http),
    ];

    public static LogEventLevel Level(LogLevel level) => level == LogLevel.None ? LevelAlias.Off : LevelConvert.ToSerilogLevel(level);
}
