using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace ActorQuorum.TestKit.Events;

/// <summary>Passes the log of simulated nodes to the test's logger, and to the event stream of the test's actor system.</summary>
internal sealed class ClusterLog(ILogger logger)
{
    public ActorSystem? System { get; set; }

    public ILogger CreateLogger(string source) => new SourceLogger(this, logger, source);

    public void Publish(LogEvent line) => System?.EventStream.Publish(line);

    private bool Publishes(LogLevel level) =>
        System is { } system && (level > LogLevel.Debug || system.EventStream.LogLevel == AkkaLevel.DebugLevel);

    private sealed class SourceLogger(ClusterLog log, ILogger logger, string source) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel) || log.Publishes(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
            if (!log.Publishes(logLevel)) return;
            var text = formatter(state, exception);
            log.Publish(logLevel switch
            {
                LogLevel.Trace or LogLevel.Debug => new Debug(exception, source, typeof(QuorumNode), text),
                LogLevel.Information => new Info(exception, source, typeof(QuorumNode), text),
                LogLevel.Warning => new Warning(exception, source, typeof(QuorumNode), text),
                _ => new Error(exception, source, typeof(QuorumNode), text),
            });
        }
    }
}
