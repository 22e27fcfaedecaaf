using System.Text.Json.Nodes;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Logging;

/// <summary>Processes of <c>aq</c> whose files name Akka's loggers.</summary>
public sealed class RunLogTests
{
    [Theory]
    [InlineData(NamedLoggerTests.LoggerLine)]
    [InlineData(NamedLoggerTests.LoggerLine + NamedLoggerTests.FormatterLine + "akka.loglevel = INFO")]
    [InlineData("akka.loggers = [\"Akka.Event.DefaultLogger\", \"Akka.Event.TraceLogger\"]")]
    public async Task Run_logs_a_role_change_once_with_its_properties(string settings)
    {
        await using var cluster = new RealCluster(1, $"{settings}\nactorquorum.logging.console.format = json");
        await CliProcess.SucceedAsync("config", "check", "-c", cluster.Nodes[0].ConfigFile);
        await cluster.StartAsync();
        var process = cluster.Nodes[0].Process!;

        process.Type("q");
        (await process.WaitForExitAsync()).ShouldBe(0, process.ToString());

        var lines = process.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!["Properties"]!);
        lines.Where(line => $"{line["To"]}" == "Leader").Select(line => $"{line["Node"]}|{line["From"]}|{line["Term"]}|{line["Reason"]}")
            .ShouldBe(["n1|Candidate|1|votes n1"]);
    }

    [Fact]
    public async Task Cluster_logs_a_role_change_once()
    {
        using var folder = new ScratchFolder();
        new ClusterFiles(folder.Path).GetOrCreateMembers(1, FreePorts.BasePort());
        await File.AppendAllTextAsync(Path.Combine(folder.Path, "cluster.conf"), NamedLoggerTests.LoggerLine);
        await using var process = CliProcess.Start("cluster", "--data-dir", folder.Path);
        await process.WaitForOutputAsync("→ Leader");

        process.Type("q");
        await process.WaitForExitAsync();

        process.Output.Split('\n').Count(line => line.Contains("→ Leader", StringComparison.Ordinal)).ShouldBe(1);
    }
}
