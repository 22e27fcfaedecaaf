using System.Collections.Concurrent;
using ActorQuorum.Configuration;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Hosting;
using ActorQuorum.Voting;
using Akka.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Extensions.Logging;

namespace ActorQuorum.EndToEnd.Tests.Logging;

/// <summary>Embedded nodes whose settings name Akka's logger for Serilog. Only this class may set Serilog's static logger.</summary>
public sealed class NamedLoggerTests : IDisposable
{
    public const string LoggerLine = "akka.loggers = [\"Akka.Logger.Serilog.SerilogLogger, Akka.Logger.Serilog\"]\n";
    public const string FormatterLine = "akka.logger-formatter = \"Akka.Logger.Serilog.SerilogLogMessageFormatter, Akka.Logger.Serilog\"\n";

    private readonly Sink _sink = new();

    public NamedLoggerTests() => Log.Logger = new LoggerConfiguration().WriteTo.Sink(_sink).CreateLogger();

    private IEnumerable<LogEvent> RoleChanges => _sink.Lines.Where(line => line.Properties.ContainsKey("To"));

    public void Dispose() => Log.CloseAndFlush();

    [Theory]
    [InlineData("none", "")]
    [InlineData("none", FormatterLine)]
    [InlineData("other", "")]
    [InlineData("Serilog", FormatterLine)]
    [InlineData("provider", "")]
    public async Task Each_role_change_reaches_Serilog_once_with_any_factory(string factory, string settings)
    {
        using var loggers = factory switch
        {
            "other" => LoggerFactory.Create(logging => logging.AddDebug()),
            "Serilog" => new SerilogLoggerFactory(),
            "provider" => LoggerFactory.Create(logging => logging.AddDebug().AddSerilog()),
            _ => null,
        };

        await using (var node = await QuorumNode.StartAsync(CreateOptions(settings), configure: null, loggers))
            await node.Store.PutAsync("key", "value");

        ShouldHaveOneElection();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_role_change_reaches_Serilog_once_in_the_generic_host(bool hostUsesSerilog)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        if (hostUsesSerilog) builder.Logging.AddSerilog();
        builder.Services.AddActorQuorum(CreateOptions());
        using var host = builder.Build();

        await host.StartAsync();
        await host.Services.GetRequiredService<QuorumNode>().Store.PutAsync("key", "value");
        await host.StopAsync();

        ShouldHaveOneElection();
    }

    [Fact]
    public async Task The_constant_election_logs_to_Serilog()
    {
        await using var node = await VotingNode.StartAsync(new()
        {
            Name = "A",
            ListenAddress = "127.0.0.1",
            Port = 0,
            BroadcastAddress = "127.255.255.255",
            BroadcastPort = FreePort.Udp(),
            Akka = LoggerLine,
        });
        await Poll.UntilAsync("A is the master", () => node.Status.Role == VotingRole.Master);

        await node.LeaveAsync();

        RoleChanges.Where(line => Get(line, "To") == "Master").Select(line => Get(line, "Node")).ShouldBe(["A"]);
        _sink.Lines.ShouldContain(line => line.MessageTemplate.Text == "{Node} has left the cluster");
    }

    [Fact]
    public async Task Lines_from_before_a_failed_start_are_written()
    {
        var options = CreateOptions("akka.actor.provider = cluster") with { Warnings = ["has {odd} settings"] };

        await Should.ThrowAsync<Configuration.ConfigurationException>(() => QuorumNode.StartAsync(options));

        _sink.Lines.ShouldContain(line => Get(line, "Warning") == "has {odd} settings");
    }

    [Fact]
    public async Task The_level_of_the_akka_section_applies()
    {
        await using (var node = await QuorumNode.StartAsync(CreateOptions("akka.loglevel = WARNING") with { Warnings = ["is odd"] }))
            await node.Store.PutAsync("key", "value");

        _sink.Lines.Select(line => line.Level).Distinct().ShouldBe([LogEventLevel.Warning]);
    }

    [Fact]
    public async Task A_blocked_logger_has_a_limited_queue_and_reports_what_it_lost()
    {
        const int Count = 2 * LoggerSystem.MaxQueuedLines;
        await using (var log = await NodeLoggerFactory.StartAsync(LoggerLine, NullLoggerFactory.Instance))
        {
            var logger = log.CreateLogger("Test");
            lock (_sink.Gate)
            {
                for (var i = 0; i < Count; i++) logger.LogInformation("{Number}", i);
            }
        }

        var written = _sink.Lines.Count(line => line.Properties.ContainsKey("Number"));
        written.ShouldBeLessThanOrEqualTo(LoggerSystem.MaxQueuedLines + 1);
        _sink.Lines.Select(line => line.Properties.GetValueOrDefault("Dropped")).OfType<ScalarValue>()
            .Sum(dropped => (int)dropped.Value!).ShouldBe(Count - written);
    }

    private static NodeOptions CreateOptions(string settings = "")
    {
        var options = NodeOptions.Local();
        return options with { Akka = ConfigurationFactory.ParseString(LoggerLine + settings).WithFallback(options.Akka) };
    }

    private static string Get(LogEvent line, string name) => $"{(line.Properties.GetValueOrDefault(name) as ScalarValue)?.Value}";

    private void ShouldHaveOneElection()
    {
        string[] names = ["SourceContext", "Node", "From", "To", "Term", "Reason"];
        RoleChanges.Select(line => string.Join('|', names.Select(name => Get(line, name)))).ShouldBe(
            ["ActorQuorum.Election|n1|Follower|Candidate|1|no leader yet", "ActorQuorum.Election|n1|Candidate|Leader|1|votes n1"]);
    }

    private sealed class Sink : ILogEventSink
    {
        public Lock Gate { get; } = new();

        public ConcurrentQueue<LogEvent> Lines { get; } = new();

        public void Emit(LogEvent logEvent)
        {
            lock (Gate) Lines.Enqueue(logEvent);
        }
    }
}
