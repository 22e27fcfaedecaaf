using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>
/// The logger factory of a node. It writes each line both to the application's logger factory and to any Akka loggers that are configured
/// in <c>akka.loggers</c>, which run in a <see cref="LoggerSystem"/>.
/// </summary>
internal sealed class NodeLog(ILoggerFactory program, LoggerSystem? named) : ILoggerFactory, IAsyncDisposable
{
    /// <summary>Creates the factory, and starts the configured Akka loggers if any are needed.</summary>
    /// <exception cref="Configuration.ConfigurationException">A logger cannot start.</exception>
    public static async Task<NodeLog> StartAsync(Config? section, ILoggerFactory program)
    {
        section ??= Config.Empty;
        try
        {
            var loggers = NamedLoggers.Select(section, program);
            if (loggers.Length == 0) return new(program, named: null);
            var starting = Task.Run(() => new LoggerSystem(section, loggers, cause => NodeSystem.LogUnhandled(program, cause)));
            return new(program, await starting.ConfigureAwait(false));
        }
        catch (Exception cause)
        {
            throw AkkaSettings.CreateError($"the loggers cannot start: {cause.GetBaseException().Message.TrimEnd('.')}.", cause);
        }
    }

    public ILogger CreateLogger(string categoryName) => named is null
        ? program.CreateLogger(categoryName)
        : new Logger(program.CreateLogger(categoryName), named.Loggers.CreateLogger(categoryName), named);

    public void AddProvider(ILoggerProvider provider) => program.AddProvider(provider);

    /// <summary>Lets the Akka loggers write their queued lines, and stops them.</summary>
    public ValueTask DisposeAsync() => named?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Does nothing, because the application owns its logger factory.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(ILogger program, ILogger akka, LoggerSystem system) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => program.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => program.IsEnabled(logLevel) || akka.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (program.IsEnabled(logLevel)) program.Log(logLevel, eventId, state, exception, formatter);
            if (akka.IsEnabled(logLevel) && system.TryAdmit()) akka.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
