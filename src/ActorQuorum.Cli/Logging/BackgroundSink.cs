using System.Threading.Channels;
using Serilog.Core;
using Serilog.Events;
using Serilog.Parsing;

namespace ActorQuorum.Cli.Logging;

/// <summary>Writes log events on its own thread, so that a stopped terminal (Ctrl-S) cannot block a node.</summary>
internal sealed class BackgroundSink : ILogEventSink, IDisposable
{
    private const int MaxQueuedEvents = 4096;
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly MessageTemplate DroppedTemplate =
        new MessageTemplateParser().Parse("{Dropped} log lines were dropped here, because the output is too slow");

    private readonly Channel<LogEvent> _queue =
        Channel.CreateBounded<LogEvent>(new BoundedChannelOptions(MaxQueuedEvents) { SingleReader = true });

    private readonly ILogEventSink _inner;
    private readonly Thread _thread;
    private int _dropped;

    public BackgroundSink(ILogEventSink inner)
    {
        _inner = inner;
        _thread = new Thread(Write) { IsBackground = true, Name = "log" };
        _thread.Start();
    }

    public void Emit(LogEvent logEvent)
    {
        if (!_queue.Writer.TryWrite(logEvent))
            Interlocked.Increment(ref _dropped);
    }

    public void Dispose()
    {
        _queue.Writer.TryComplete();
        if (_thread.Join(FlushTimeout))
            (_inner as IDisposable)?.Dispose();
    }

    private void Write()
    {
        while (_queue.Reader.WaitToReadAsync().AsTask().GetAwaiter().GetResult())
        {
            while (_queue.Reader.TryRead(out var logEvent))
            {
                _inner.Emit(logEvent);
                if (Interlocked.Exchange(ref _dropped, 0) is > 0 and var dropped)
                    _inner.Emit(Dropped(logEvent.Timestamp, dropped));
            }
        }
    }

    private static LogEvent Dropped(DateTimeOffset time, int count) =>
        new(time, LogEventLevel.Warning, null, DroppedTemplate, [new LogEventProperty("Dropped", new ScalarValue(count))]);
}
