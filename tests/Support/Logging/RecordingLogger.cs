using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Support;

internal class RecordingLogger : ILogger
{
    private readonly ConcurrentQueue<(LogLevel Level, string Text, bool HasCause)> _entries = [];
    private readonly ConcurrentQueue<string> _lines = [];

    /// <summary>All lines, each prefixed with its level. The collection also shows later lines.</summary>
    public IReadOnlyCollection<string> Lines => _lines;

    /// <summary>All lines except debug lines and the warning that Kestrel logs when the machine stalls.</summary>
    public IEnumerable<string> VisibleLines =>
        _lines.Where(line => !line.StartsWith("Debug", StringComparison.Ordinal)
            && !line.Contains("the heartbeat has been running for", StringComparison.Ordinal));

    public IReadOnlyList<string> Infos => [.. _entries.Where(e => e.Level == LogLevel.Information).Select(e => e.Text)];

    public IReadOnlyList<string> Warnings => [.. _entries.Where(e => e.Level == LogLevel.Warning).Select(e => e.Text)];

    public IReadOnlyList<string> Errors => [.. _entries.Where(e => e.Level >= LogLevel.Error).Select(e => e.Text)];

    /// <summary>Errors logged with an exception, which always indicate a bug.</summary>
    public IReadOnlyList<string> Defects => [.. _entries.Where(e => e.Level >= LogLevel.Error && e.HasCause).Select(e => e.Text)];

    public bool Has(string text) => _lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var text = $"{formatter(state, exception)} {exception}";
        _entries.Enqueue((logLevel, text, exception is not null));
        _lines.Enqueue($"{logLevel}: {text}".TrimEnd());
    }
}
