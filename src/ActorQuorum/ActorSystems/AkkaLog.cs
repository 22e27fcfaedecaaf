using Akka.Event;
using Microsoft.Extensions.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace ActorQuorum.Hosting;

/// <summary>
/// An Akka.NET logger that forwards Akka's log events to the node's <see cref="ILoggerFactory"/>. It runs on the calling thread, because an
/// actor-based logger would slow down startup. Akka.Remote's events are demoted to debug level, because it logs several warnings per second
/// while a member is down.
/// </summary>
internal sealed class AkkaLog : MinimalLogger
{
    private const int MaxBufferedEvents = 256;

    private readonly Lock _gate = new();
    private readonly List<LogEvent> _buffered = [];
    private ILoggerFactory? _loggers;

    /// <summary>Sets the target log, and writes the events buffered since Akka created this logger.</summary>
    public void Attach(ILoggerFactory loggers)
    {
        lock (_gate)
        {
            _loggers = loggers;
            foreach (var line in _buffered) Write(loggers, line);
            _buffered.Clear();
        }
    }

    protected override void Log(object message)
    {
        if (message is not LogEvent line) return;
        lock (_gate)
        {
            if (_loggers is null)
            {
                if (_buffered.Count < MaxBufferedEvents) _buffered.Add(line);
                return;
            }
        }

        Write(_loggers, line);
    }

    private static void Write(ILoggerFactory loggers, LogEvent line)
    {
        var log = loggers.CreateLogger(line.LogClass?.FullName ?? line.LogSource);
        if (!IsFromRemoting(line))
            log.Log(ToLogLevel(line.LogLevel()), line.Cause, "{Message:l}", line.Message);
        else if (IsLostMessage(line))
            log.Log(ToLogLevel(line.LogLevel()), "A message between members was lost: {Reason:l}", line.Cause.Message);
        else
            log.LogDebug(line.Cause, "{Message:l}", line.Message);
    }

    private static bool IsFromRemoting(LogEvent line) =>
        line.LogSource.Contains("/system/endpointManager", StringComparison.Ordinal)
        || line.LogSource.Contains("/system/transports", StringComparison.Ordinal)
        || line.LogSource.StartsWith("remoting", StringComparison.Ordinal);

    /// <summary>
    /// Whether the event reports an oversized or unreadable message. Akka drops such a message without closing the connection, so this
    /// event is the only sign of the loss.
    /// </summary>
    private static bool IsLostMessage(LogEvent line) =>
        line.Cause is not null && line.LogClass?.Name is "EndpointWriter" or "EndpointReader" && line.LogLevel() >= AkkaLevel.WarningLevel;

    private static LogLevel ToLogLevel(AkkaLevel level) => level switch
    {
        AkkaLevel.DebugLevel => LogLevel.Debug,
        AkkaLevel.InfoLevel => LogLevel.Information,
        AkkaLevel.WarningLevel => LogLevel.Warning,
        _ => LogLevel.Error,
    };
}
