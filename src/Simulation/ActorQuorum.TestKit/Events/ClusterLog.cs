using ActorQuorum.Hosting;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace ActorQuorum.TestKit.Events;

/// <summary>Passes the log of simulated nodes to the test's logger, and to the event stream of the test's actor system.</summary>
internal sealed class ClusterLog(ILogger logger)
{
    public ActorSystem? System { get; set; }

    public ILogger CreateLogger(string source) => new SourceLogger(this, logger, source);

    public void Publish(LogEvent line) => System?.EventStream.Publish(line);

    private sealed class SourceLogger(ClusterLog log, ILogger logger, string source) : ILogger
    {
        private ILogger? Publisher => log.System is { } system ? new AkkaLoggerFactory(system).CreateLogger(source) : null;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel) || Publisher?.IsEnabled(logLevel) == true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
            Publisher?.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
