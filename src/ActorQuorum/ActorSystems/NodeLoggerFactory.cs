using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>
/// The logger factory of a node. It writes each line both to the application's logger factory and to any Akka loggers that are configured
/// in <c>akka.loggers</c>, which run in a <see cref="LoggerSystem"/>.
/// </summary>
internal sealed class NodeLoggerFactory(ILoggerFactory application, LoggerSystem? akkaLoggers) : ILoggerFactory, IAsyncDisposable
{
    /// <summary>Creates the factory, and starts the configured Akka loggers if any are needed.</summary>
    /// <exception cref="Configuration.ConfigurationException">A logger cannot start.</exception>
    public static async Task<NodeLoggerFactory> StartAsync(Config? section, ILoggerFactory application)
    {
        section ??= Config.Empty;
        try
        {
            var loggers = ConfiguredAkkaLoggers.Select(section, application);
            if (loggers.Length == 0) return new(application, akkaLoggers: null);
            var starting = Task.Run(() => new LoggerSystem(section, loggers, cause => NodeSystem.LogUnhandled(application, cause)));
            return new(application, await starting.ConfigureAwait(false));
        }
        catch (Exception cause)
        {
            throw AkkaSettings.CreateError($"the loggers cannot start: {cause.GetBaseException().Message.TrimEnd('.')}.", cause);
        }
    }

    public ILogger CreateLogger(string categoryName) => akkaLoggers is null
        ? application.CreateLogger(categoryName)
        : new Logger(application.CreateLogger(categoryName), akkaLoggers.Loggers.CreateLogger(categoryName), akkaLoggers);

    public void AddProvider(ILoggerProvider provider) => application.AddProvider(provider);

    /// <summary>Lets the Akka loggers write their queued lines, and stops them.</summary>
    public ValueTask DisposeAsync() => akkaLoggers?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Does nothing, because the application owns its logger factory.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(ILogger application, ILogger akka, LoggerSystem system) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => application.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => application.IsEnabled(logLevel) || akka.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (application.IsEnabled(logLevel)) application.Log(logLevel, eventId, state, exception, formatter);
            if (akka.IsEnabled(logLevel) && system.TryAdmit()) akka.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
