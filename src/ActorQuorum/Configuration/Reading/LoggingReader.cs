using ActorQuorum.Configuration.Hocon;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Configuration.Reading;

/// <summary>Reads and validates the <c>logging</c> section of a node's configuration.</summary>
internal static class LoggingReader
{
    private static readonly Dictionary<string, LogLevel> Levels = new(StringComparer.OrdinalIgnoreCase)
    {
        ["trace"] = LogLevel.Trace,
        ["debug"] = LogLevel.Debug,
        ["info"] = LogLevel.Information,
        ["information"] = LogLevel.Information,
        ["warning"] = LogLevel.Warning,
        ["warn"] = LogLevel.Warning,
        ["error"] = LogLevel.Error,
        ["critical"] = LogLevel.Critical,
        ["none"] = LogLevel.None,
    };

    public static LoggingOptions Read(SettingsSection section) => new()
    {
        Level = section.Choice("level", Levels),
        Levels = ReadLevels(section.Section("levels")),
        ConsoleFormat = section.Section("console").Choice<LogFormat>("format"),
        File = ReadFile(section),
    };

    private static CategoryLevels ReadLevels(SettingsSection section)
    {
        return new CategoryLevels
        {
            Node = ReadLevel("node"),
            Election = ReadLevel("election"),
            Storage = ReadLevel("storage"),
            Transport = ReadLevel("transport"),
            Roles = ReadLevel("roles"),
            Server = ReadLevel("server"),
            Audit = ReadLevel("audit"),
            SlowRequests = ReadLevel("slow-requests"),
            Process = ReadLevel("process"),
            Http = ReadLevel("http"),
        };

        LogLevel? ReadLevel(string category) => section.OptionalText(category) is null ? null : section.Choice(category, Levels);
    }

    /// <summary>Reads <c>logging.file</c>. A string value is shorthand for <c>logging.file.path</c>.</summary>
    private static LogFileOptions? ReadFile(SettingsSection section)
    {
        var field = section.Field("file");
        if (field.Value is HoconScalar) return section.OptionalPath("file") is { } path ? new() { Path = path } : null;

        // "path" is missing only if this object overrode an earlier shorthand string. Fail rather than silently drop the log file.
        if (field.Value is HoconObject o && !o.Fields.ContainsKey("path"))
        {
            throw field.KeyOrigin.Error(
                "this object replaces an earlier string for logging.file: write logging.file.path instead of the string.");
        }

        var file = section.Section("file");
        return file.OptionalPath("path") is not { } filePath ? null : new LogFileOptions
        {
            Path = filePath,
            Format = file.Choice<LogFormat>("format"),
            SizeLimitBytes = file.Size("size-limit", 64 * SettingsReader.KiB, 16 * SettingsReader.GiB),
            Keep = file.Count("keep", 1, 10_000),
        };
    }
}
