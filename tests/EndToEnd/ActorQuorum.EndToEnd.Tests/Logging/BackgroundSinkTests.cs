using System.Globalization;
using ActorQuorum.Cli.Logging;
using Serilog;
using Serilog.Core;
using Serilog.Events;

namespace ActorQuorum.EndToEnd.Tests.Logging;

public sealed class BackgroundSinkTests
{
    [Fact]
    public void Lines_that_a_full_disk_refuses_are_counted()
    {
        var disk = new Disk();
        using (var log = new LoggerConfiguration().WriteTo.Sink(new BackgroundSink(disk, Timeout.InfiniteTimeSpan)).CreateLogger())
        {
            log.Information("refused");
            log.Information("refused");
            log.Information("written");
        }

        disk.Lines.ShouldBe(["written", "2 log lines were dropped here, because the output is too slow or its disk is full"]);
    }

    private sealed class Disk : ILogEventSink
    {
        public List<string> Lines { get; } = [];

        public void Emit(LogEvent logEvent) => Lines.Add(logEvent.MessageTemplate.Text == "refused"
            ? throw new IOException("No space left on device")
            : logEvent.RenderMessage(CultureInfo.InvariantCulture));
    }
}
