using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.ActorSystems;

/// <summary>Records all log lines, each prefixed with its level.</summary>
internal sealed class RecordingLoggers : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    public IReadOnlyCollection<string> Lines => _lines;

    /// <summary>All lines except debug lines and the warning that Kestrel logs when the machine stalls.</summary>
    public IEnumerable<string> VisibleLines =>
        _lines.Where(line => !line.StartsWith("Debug", StringComparison.Ordinal)
            && !line.Contains("the heartbeat has been running for", StringComparison.Ordinal));

    public bool Has(string text) => _lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _lines.Enqueue($"{logLevel}: {formatter(state, exception)} {exception}".TrimEnd());

    public void Dispose()
    {
    }
}
