using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

/// <summary>The short run of docs/internals/soak-tests.md.</summary>
public sealed class ChaosRunTests(ITestOutputHelper output)
{
    [SkippableFact]
    [Trait("Length", "long")]
    public async Task Five_processes_stay_one_cluster_after_a_partition_with_a_lost_quorum_and_after_a_long_pause()
    {
        var (folder, report) = await ChaosDriver.RunAsync("short", "1");
        using (folder)
        {
            output.WriteLine(report);
            var history = new JournalReader(Directory.GetDirectories(folder.Path).Single()).Read();
            history.All<Recovery>().Select(recovery => recovery.Kind).ShouldBe([FaultKind.QuorumLossAfterDecision, FaultKind.Pause]);
            history.All<Exit>().Count().ShouldBeGreaterThanOrEqualTo(2);
        }
    }
}
