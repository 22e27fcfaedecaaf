using System.Collections;
using Akka.Configuration;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Hosting;

/// <summary>
/// Reads and rewrites the <c>akka.loggers</c> setting. A node already logs to the application's <see cref="ILoggerFactory"/>, so
/// <see cref="NodeLoggerFactory"/> starts only those configured Akka loggers that would not write each line to the same destination a
/// second time.
/// </summary>
internal static class ConfiguredAkkaLoggers
{
    private const string Key = "akka.loggers";
    private const string FormatterKey = "akka.logger-formatter";

    private static readonly string[] s_libraries = ["Serilog", "NLog"];

    /// <summary>
    /// Returns the configured logger classes, except those whose destination the application's logger factory already covers.
    /// </summary>
    /// <exception cref="InvalidOperationException">A logger's class cannot be found.</exception>
    public static Type[] Select(Config section, ILoggerFactory applicationLoggers) =>
    [
        .. section.GetStringList(Key, [])
            .Where(name => !s_libraries.Any(library => IsClassOf(library, "Logger", name) && WritesTo(applicationLoggers, library)))
            .Select(Load)
            // AkkaLog is the node's own bridge to these loggers. Console loggers collapse into one DefaultLogger, which is needed only if
            // the application has no logging of its own.
            .Where(type => type != typeof(AkkaLog))
            .Select(type => type.IsAssignableTo(typeof(MinimalLogger)) ? typeof(DefaultLogger) : type)
            .Where(type => type != typeof(DefaultLogger) || applicationLoggers is NullLoggerFactory)
            .Distinct(),
    ];

    /// <summary>
    /// Returns the section with <c>akka.loggers</c> set to <paramref name="loggers"/>. If the section lists no loggers, that setting is
    /// left unchanged.
    /// </summary>
    public static Config Replace(Config section, params Type[] loggers)
    {
        var names = string.Join(", ", loggers.Select(type => $"\"{type.AssemblyQualifiedName}\""));
        if (section.GetStringList(Key, []).Count > 0) section = Override(section, $"{Key} = [{names}]");

        // The node formats its log lines itself, so use Akka's default formatter. An application such as aq then needs no Serilog package.
        return IsClassOf("Serilog", "LogMessageFormatter", section.GetString(FormatterKey, ""))
            ? Override(section, $"{FormatterKey} = \"{ConfigurationFactory.Default().GetString(FormatterKey)}\"")
            : section;
    }

    private static Config Override(Config section, string setting) => ConfigurationFactory.ParseString(setting).WithFallback(section);

    private static Type Load(string name) => AkkaSettings.FindClass(name) ?? throw new InvalidOperationException(
        $"{Key} names \"{name}\", but this application has no such class. Correct the name, or reference the logger's package");

    private static bool IsClassOf(string library, string suffix, string? name) =>
        name?.Split(',', StringSplitOptions.TrimEntries) is [var type, var assembly, ..]
        && type == $"Akka.Logger.{library}.{library}{suffix}"
        && assembly.Equals($"Akka.Logger.{library}", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether the application's logger factory already writes to the logging library (Serilog or NLog).</summary>
    private static bool WritesTo(ILoggerFactory applicationLoggers, string library)
    {
        // Microsoft's LoggerFactory does not expose its providers, so use reflection. If these properties change, lines are duplicated, not
        // lost.
        var logger = applicationLoggers.CreateLogger("ActorQuorum.Node");
        var providers = (GetProperty(logger, "Loggers") as IEnumerable)?.OfType<object>() ?? [];
        return providers.Select(provider => GetProperty(provider, "Logger")).Append(logger)
            .Any(target => target?.GetType().Namespace == $"{library}.Extensions.Logging");
    }

    private static object? GetProperty(object owner, string name) => owner.GetType().GetProperty(name)?.GetValue(owner);
}
