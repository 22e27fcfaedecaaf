using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Support;

/// <summary>Records the lines of all categories together.</summary>
internal sealed class RecordingLoggers : RecordingLogger, ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
