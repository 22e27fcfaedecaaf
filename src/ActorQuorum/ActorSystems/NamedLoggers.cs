using System.Collections;
using Akka.Configuration;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Hosting;

/// <summary>Decides which loggers of <c>akka.loggers</c> must run, so that no line reaches the same log twice.</summary>
internal static class NamedLoggers
{
    private const string Key = "akka.loggers";
    private const string FormatterKey = "akka.logger-formatter";

    private static readonly string[] s_libraries = ["Serilog", "NLog"];

    /// <summary>Returns the named loggers, except those whose output the program's factory already writes to.</summary>
    /// <exception cref="InvalidOperationException">A logger's class cannot be found.</exception>
    public static Type[] Select(Config section, ILoggerFactory program) =>
    [
        .. section.GetStringList(Key, [])
            .Where(name => !s_libraries.Any(library => IsClassOf(library, "Logger", name) && WritesTo(program, library)))
            .Select(Load)
            .Where(type => type != typeof(AkkaLog))
            .Select(type => type.IsAssignableTo(typeof(MinimalLogger)) ? typeof(DefaultLogger) : type)
            .Where(type => type != typeof(DefaultLogger) || program is NullLoggerFactory)
            .Distinct(),
    ];

    /// <summary>Returns the section with other loggers in place of the named ones. An empty list stays empty.</summary>
    public static Config Replace(Config section, params Type[] loggers)
    {
        var names = string.Join(", ", loggers.Select(type => $"\"{type.AssemblyQualifiedName}\""));
        if (section.GetStringList(Key, []).Count > 0) section = Override(section, $"{Key} = [{names}]");

        // The node formats its lines itself, so a program such as aq needs no package for this class.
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

    private static bool WritesTo(ILoggerFactory program, string library)
    {
        // Microsoft's factory has no public list of its providers. If these properties change, lines are doubled but not lost.
        var logger = program.CreateLogger("ActorQuorum.Node");
        var providers = (GetProperty(logger, "Loggers") as IEnumerable)?.OfType<object>() ?? [];
        return providers.Select(provider => GetProperty(provider, "Logger")).Append(logger)
            .Any(target => target?.GetType().Namespace == $"{library}.Extensions.Logging");
    }

    private static object? GetProperty(object owner, string name) => owner.GetType().GetProperty(name)?.GetValue(owner);
}
