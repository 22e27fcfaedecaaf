using System.Text.Json;
using ActorQuorum.Cli.Logging;
using ActorQuorum.Configuration;
using ActorQuorum.EndToEnd.Tests.Harness;
using Microsoft.Extensions.Logging;
using Serilog.Extensions.Logging;

namespace ActorQuorum.EndToEnd.Tests.Logging;

[Trait("Row", "RP-4")]
public sealed class LogSetupTests : IDisposable
{
    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_log_file_can_have_readable_lines()
    {
        Write("", loggers => loggers.CreateLogger("ActorQuorum.Transport").LogWarning("{Node} lost {Peer}", "n1", "n2"))
            .Single().ShouldMatch(@"^\d\d:\d\d:\d\d\.\d{3} WRN n1 lost n2$");
    }

    [Fact]
    public void A_log_file_can_have_JSON_lines()
    {
        var lines = Write("logging.file.format = json", loggers =>
        {
            loggers.CreateLogger("ActorQuorum.Election").LogInformation("{Node} {From} → {To} term {Term}", "n1", "Candidate", "Leader", 7);
            loggers.CreateLogger("ActorQuorum.Server").LogError(new IOException("gone"), "A call failed\nbadly");
        });
        lines.Length.ShouldBe(2);
        var role = JsonElement.Parse(lines[0]);
        role.GetProperty("Level").GetString().ShouldBe("Information");
        role.GetProperty("RenderedMessage").GetString()!.ShouldContain("term 7");
        role.GetProperty("Timestamp").GetDateTimeOffset().ShouldBeGreaterThan(DateTimeOffset.UnixEpoch);
        var properties = role.GetProperty("Properties");
        properties.GetProperty("Term").GetInt32().ShouldBe(7);
        properties.GetProperty("To").GetString().ShouldBe("Leader");
        properties.GetProperty("Node").GetString().ShouldBe("n1");
        properties.GetProperty("SourceContext").GetString().ShouldBe("ActorQuorum.Election");

        var error = JsonElement.Parse(lines[1]);
        error.GetProperty("Exception").GetString()!.ShouldContain("gone");
        error.GetProperty("Properties").GetProperty("Node").GetString().ShouldBe("n1", "each line includes the node name");
    }

    [Fact]
    public void Each_category_has_its_own_level()
    {
        var settings = "logging { level = warning, levels { election = debug, storage = none, http = info, process = error } }";
        Write(settings, LogEverywhere).Select(line => line.Split(' ')[^1]).ShouldBe(
        [
            "ActorQuorum.Node:Warning", "ActorQuorum.Election:Debug", "ActorQuorum.Election:Information", "ActorQuorum.Election:Warning",
            "ActorQuorum.Transport:Warning", "ActorQuorum.Server.EtcdServer:Warning",
            "Microsoft.AspNetCore.Server.Kestrel:Information", "Microsoft.AspNetCore.Server.Kestrel:Warning",
        ]);
    }

    [Fact]
    public void By_default_the_HTTP_server_logs_only_warnings()
    {
        Write("", LogEverywhere, debug: true).Where(line => line.Contains("Microsoft", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[^1])
            .ShouldBe(["Microsoft.AspNetCore.Server.Kestrel:Warning"]);
        Write("", LogEverywhere, debug: true).Count(line => line.EndsWith("ActorQuorum.Node:Debug", StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact]
    public void The_size_and_the_number_of_log_files_are_limited()
    {
        Write("logging.file { size-limit = 64KiB, keep = 2 }", loggers =>
        {
            var logger = loggers.CreateLogger("ActorQuorum.Node");
            var line = new string('x', 1000);
            for (var i = 0; i < 500; i++) logger.LogInformation("{Line}", line);
            logger.LogInformation("the last line");
            Poll.UntilAsync(
                    "the last line is written",
                    () => LogFiles().Any(file => Read(file).Contains("the last line", StringComparison.Ordinal)))
                .GetAwaiter().GetResult();
        });
        var files = LogFiles();
        files.Length.ShouldBe(2);
        files.ShouldAllBe(file => new FileInfo(file).Length <= (64 << 10) + 2000);
    }

    [Fact]
    public void A_new_log_file_is_private_and_an_existing_file_keeps_its_permissions()
    {
        if (OperatingSystem.IsWindows()) return;
        const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var path = Path.Combine(_folder.Path, "log.txt");
        Write("", LogEverywhere);
        File.GetUnixFileMode(path).ShouldBe(Private);

        File.SetUnixFileMode(path, Private | UnixFileMode.GroupRead);
        Write("", LogEverywhere, keep: true);
        File.GetUnixFileMode(path).ShouldBe(Private | UnixFileMode.GroupRead);
    }

    [Theory]
    [InlineData("levels.roles = warning", false, true)]
    [InlineData("levels.election = warning", false, false)]
    [InlineData("level = warning, levels.roles = info", true, false)]
    [InlineData("levels { election = none, roles = debug }", true, false)]
    public void Role_changes_have_the_level_of_roles_or_else_of_the_election(string settings, bool hasChange, bool hasOther)
    {
        var lines = Write($"logging {{ {settings} }}", loggers =>
        {
            var election = loggers.CreateLogger("ActorQuorum.Election");
            election.LogInformation("{From} → {To} term {Term}", "Candidate", "Leader", 7);
            election.LogInformation("other");
        });

        lines.Any(line => line.EndsWith("term 7", StringComparison.Ordinal)).ShouldBe(hasChange);
        lines.Any(line => line.EndsWith("other", StringComparison.Ordinal)).ShouldBe(hasOther);
    }

    private static void LogEverywhere(ILoggerFactory loggers)
    {
        string[] sources =
        [
            "ActorQuorum.Node", "ActorQuorum.Election", "ActorQuorum.Storage", "ActorQuorum.Transport", "ActorQuorum.Server.EtcdServer",
            "ActorQuorum.Cli.Nodes.NodeProcess", "Microsoft.AspNetCore.Server.Kestrel",
        ];
        foreach (var source in sources)
            foreach (var level in new[] { LogLevel.Debug, LogLevel.Information, LogLevel.Warning })
                loggers.CreateLogger(source).Log(level, "{Source}:{Level}", source, level);
    }

    private static string Read(string file)
    {
        try
        {
            using var reader = new StreamReader(
                new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
            return reader.ReadToEnd();
        }
        catch (FileNotFoundException)
        {
            // The log has deleted its oldest file.
            return "";
        }
    }

    private string[] LogFiles() => Directory.GetFiles(_folder.Path, "log*");

    /// <summary>Writes log lines with these settings, and returns the lines of the first file, or none if it was deleted.</summary>
    private string[] Write(string settings, Action<ILoggerFactory> log, bool debug = false, bool keep = false)
    {
        if (!keep) foreach (var old in Directory.GetFiles(_folder.Path)) File.Delete(old);
        var path = Path.Combine(_folder.Path, "log.txt").Replace('\\', '/');
        var config = _folder.Write("n.conf", $$"""
            actorquorum {
              node.name = n1, cluster { id = c, members { n1 { peer = "h:1", client = "h:2" } } }
              logging.file.path = "{{path}}"
              {{settings}}
            }
            """);
        using (var serilog = LogSetup.Create(NodeOptionsReader.Load(config), debug))
        using (var loggers = new SerilogLoggerFactory(serilog))
            log(loggers);
        return File.Exists(path) ? File.ReadAllLines(path) : [];
    }
}
