using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>A node's log. Each line goes to the program's logger factory, and to the loggers of <c>akka.loggers</c>.</summary>
internal sealed class NodeLog(ILoggerFactory program, LoggerSystem? named) : ILoggerFactory, IAsyncDisposable
{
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

    /// <summary>Lets the named loggers write their last lines, and stops them.</summary>
    public ValueTask DisposeAsync() => named?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Does nothing, because the program owns its factory.</summary>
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
