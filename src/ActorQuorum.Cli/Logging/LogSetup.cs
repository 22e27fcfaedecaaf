using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.LocalFiles;
using Serilog;
using Serilog.Configuration;
using Serilog.Core;
using Serilog.Events;
using Serilog.Filters;
using Serilog.Formatting;
using Serilog.Formatting.Json;
using Serilog.Sinks.File;

namespace ActorQuorum.Cli.Logging;

/// <summary>Creates a node's log: the console, and a file if one is configured, each as text or JSON.</summary>
internal static class LogSetup
{
    // How long shutdown waits for the last lines to be written. A paused terminal would block forever.
    private static readonly TimeSpan s_consoleFlushTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_fileFlushTimeout = TimeSpan.FromSeconds(10);

    public static Logger Create(NodeOptions options, bool debug) => Create(options.Logging, () => options.Name, debug);

    /// <remarks><paramref name="name"/> supplies the node name for events that do not have their own.</remarks>
    public static Logger Create(LoggingOptions logging, Func<string> name, bool debug)
    {
        var general = debug ? LogEventLevel.Debug : LogCategories.Level(logging.Level);
        var log = new LoggerConfiguration()
            .MinimumLevel.Is(general)
            .Enrich.With(new NameEnricher(name));
        foreach (var (source, level) in LogCategories.GetLevels(logging.Levels))
            if (level is not null)
                log.MinimumLevel.Override(source, LogCategories.Level(level.Value));
        FilterRoleChanges(log, logging.Levels, general);

        WriteTo(log, s_consoleFlushTimeout, to => to.Console(CreateFormatter(logging.ConsoleFormat, Palette.IsEnabled)));
        if (logging.File is { } file)
        {
            WriteTo(log, s_fileFlushTimeout, to => to.File(
                CreateFormatter(file.Format, coloured: false), file.Path,
                fileSizeLimitBytes: file.SizeLimitBytes, rollOnFileSizeLimit: true, retainedFileCountLimit: file.Keep,
                hooks: new PrivateLogFiles()));
        }

        return log.CreateLogger();
    }

    /// <summary>
    /// Applies <c>logging.levels.roles</c> to role changes. They are logged at Information in the election's category, so that category
    /// must let Information through, and a filter then applies the right level to each line.
    /// </summary>
    private static void FilterRoleChanges(LoggerConfiguration log, CategoryLevels levels, LogEventLevel general)
    {
        if (levels.Roles is null) return;
        var roles = LogCategories.Level(levels.Roles.Value);
        var election = levels.Election is null ? general : LogCategories.Level(levels.Election.Value);
        if (election > LogEventLevel.Information) log.MinimumLevel.Override(LogCategories.Election, LogEventLevel.Information);
        var isFromElection = Matching.FromSource(LogCategories.Election);
        log.Filter.ByExcluding(line => isFromElection(line) && line.Level < (RoleChange.Matches(line) ? roles : election));
    }

    private static void WriteTo(LoggerConfiguration log, TimeSpan flushTimeout, Action<LoggerSinkConfiguration> sink) =>
        log.WriteTo.Sink(LoggerSinkConfiguration.Wrap(inner => new BackgroundSink(inner, flushTimeout), sink));

    private static ITextFormatter CreateFormatter(LogFormat format, bool coloured) =>
        format == LogFormat.Json ? new JsonFormatter(renderMessage: true) : new LogLineFormatter(coloured);
}

/// <summary>Adds the node's name to each log event that does not have one.</summary>
internal sealed class NameEnricher(Func<string> name) : ILogEventEnricher
{
    private const string Property = "Node";

    public void Enrich(LogEvent logEvent, ILogEventPropertyFactory propertyFactory) =>
        logEvent.AddPropertyIfAbsent(new LogEventProperty(Property, new ScalarValue(name())));

    public static string Get(LogEvent logEvent) =>
        logEvent.Properties.TryGetValue(Property, out var value) && value is ScalarValue { Value: { } name } ? $"{name}" : "";
}

/// <summary>
/// Restricts a new log file to its owner before the first line is written. Existing files keep their mode, because an operator may
/// have changed it.
/// </summary>
internal sealed class PrivateLogFiles : FileLifecycleHooks
{
    public override Stream OnFileOpened(string path, Stream underlyingStream, Encoding encoding)
    {
        if (!OperatingSystem.IsWindows() && underlyingStream.Length == 0) File.SetUnixFileMode(path, PrivateFiles.FilePermissions);
        return underlyingStream;
    }
}
