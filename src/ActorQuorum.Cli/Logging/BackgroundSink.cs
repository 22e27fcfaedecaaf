using System.Collections.Concurrent;
using ActorQuorum.Platform.Files;
using Serilog.Core;
using Serilog.Events;
using Serilog.Parsing;

namespace ActorQuorum.Cli.Logging;

/// <summary>
/// A Serilog sink that writes to another sink on its own thread, so that a paused terminal (Ctrl-S) or a slow disk cannot block a node.
/// When its queue is full, it drops events and later logs how many.
/// </summary>
internal sealed class BackgroundSink : ILogEventSink, IDisposable
{
    private const int MaxQueuedEvents = 4096;
    private static readonly MessageTemplate DroppedTemplate =
        new MessageTemplateParser().Parse("{Dropped} log lines were dropped here, because the output is too slow or its disk is full");

    // A Channel would need the thread pool to wake its reader, so a starved pool would lose the last lines before a shutdown.
    // Other threads may still log. The collection needs no disposal, because it uses no wait handle.
    private readonly BlockingCollection<LogEvent> _queue = new(MaxQueuedEvents);
    private readonly TimeSpan _flushTimeout;

    private readonly ILogEventSink _inner;
    private readonly Thread _thread;
    private int _dropped;

    public BackgroundSink(ILogEventSink inner, TimeSpan flushTimeout)
    {
        _inner = inner;
        _flushTimeout = flushTimeout;
        _thread = new Thread(Write) { IsBackground = true, Name = "log" };
        _thread.Start();
    }

    public void Emit(LogEvent logEvent)
    {
        try
        {
            if (!_queue.TryAdd(logEvent)) Interlocked.Increment(ref _dropped);
        }
        catch (InvalidOperationException)
        {
            // The log is closed.
        }
    }

    public void Dispose()
    {
        _queue.CompleteAdding();
        if (_thread.Join(_flushTimeout) && _inner is IDisposable output) TryUse(output.Dispose);
    }

    /// <summary>Runs an action on the output and returns false on an I/O error, because a failing log must not stop the node.</summary>
    private static bool TryUse(Action useOutput)
    {
        try
        {
            useOutput();
            return true;
        }
        catch (Exception failure) when (failure.IsIOError)
        {
            return false;
        }
    }

    private void Write()
    {
        foreach (var logEvent in _queue.GetConsumingEnumerable())
        {
            if (!TryUse(() => _inner.Emit(logEvent)))
            {
                Interlocked.Increment(ref _dropped);
                continue;
            }

            var dropped = Volatile.Read(ref _dropped);
            if (dropped > 0 && TryUse(() => _inner.Emit(Dropped(logEvent.Timestamp, dropped)))) Interlocked.Add(ref _dropped, -dropped);
        }
    }

    private static LogEvent Dropped(DateTimeOffset time, int count) =>
        new(time, LogEventLevel.Warning, null, DroppedTemplate, [new LogEventProperty("Dropped", new ScalarValue(count))]);
}
