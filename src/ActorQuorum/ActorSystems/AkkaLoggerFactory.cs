using System.Reflection;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace ActorQuorum.Hosting;

/// <summary>
/// An <see cref="ILoggerFactory"/> that publishes log messages to an actor system's event stream, with their templates and arguments, so
/// that they reach the loggers configured in Akka.NET. The system's log level applies, and the category becomes the event's source.
/// </summary>
internal sealed class AkkaLoggerFactory(ActorSystem system) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(system, categoryName);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("Add loggers with akka.loggers.");

    public void Dispose()
    {
    }

    private sealed class Logger(ActorSystem system, string category) : ILogger
    {
        private const string TemplateKey = "{OriginalFormat}";

        private readonly Type _class = new CategoryType(category);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        // Akka has no trace level. Trace messages are dropped, because at debug level the heartbeats would drown out everything else.
        public bool IsEnabled(LogLevel logLevel) =>
            logLevel is not (LogLevel.Trace or LogLevel.None) && ToAkka(logLevel) >= system.EventStream.LogLevel;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            var message = CreateMessage(state, formatter(state, exception));
            LogEvent line = ToAkka(logLevel) switch
            {
                AkkaLevel.DebugLevel => new Debug(exception, category, _class, message),
                AkkaLevel.InfoLevel => new Info(exception, category, _class, message),
                AkkaLevel.WarningLevel => new Warning(exception, category, _class, message),
                _ => new Error(exception, category, _class, message),
            };
            system.EventStream.Publish(line);
        }

        private static Message CreateMessage(object? state, string text)
        {
            if (state is not IReadOnlyList<KeyValuePair<string, object>> values || values is not [.., (TemplateKey, string template)])
                return new("{Message:l}", [text], text);
            return new(template, [.. values.SkipLast(1).Select(pair => pair.Value)], text);
        }

        private static AkkaLevel ToAkka(LogLevel level) => level switch
        {
            LogLevel.Debug => AkkaLevel.DebugLevel,
            LogLevel.Information => AkkaLevel.InfoLevel,
            LogLevel.Warning => AkkaLevel.WarningLevel,
            _ => AkkaLevel.ErrorLevel,
        };
    }

    /// <summary>
    /// A log message that carries its already formatted text, because not every <c>akka.logger-formatter</c> understands named arguments.
    /// </summary>
    private sealed class Message(string template, object[] arguments, string text)
        : LogMessage(DefaultLogMessageFormatter.Instance, template)
    {
        public override IEnumerable<object> Parameters() => arguments;

        public override string Unformatted() => string.Join(", ", arguments);

        public override string ToString() => text;
    }

    /// <summary>
    /// A fake <see cref="Type"/> whose name is the log category. Akka's loggers take the category, such as Serilog's <c>SourceContext</c>,
    /// from the name of the event's class.
    /// </summary>
    private sealed class CategoryType(string category) : TypeDelegator(typeof(AkkaLoggerFactory))
    {
        public override string FullName => category;

        public override string Name => category[(category.LastIndexOf('.') + 1)..];

        public override string ToString() => category;
    }
}
