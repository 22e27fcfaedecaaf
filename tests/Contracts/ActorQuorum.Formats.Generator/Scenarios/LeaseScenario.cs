using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>leases</c>. Its snapshot and its log have the remaining time of idle leases.</summary>
internal static class LeaseScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        await Workload.WriteAndCompactAsync(workspace[1]);
        await Workload.WriteLeasesAsync(workspace[1], round: 1);
        await WaitForEntryAsync(workspace[1]);
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));
        await WaitForEntryAsync(workspace[1]);
        var expected = await Transcript.RecordAsync(workspace[1], ["cluster", "leases", "history"]);
        await workspace.StopAsync(1);
        examples.Add("leases", expected, workspace.Root, "n1.conf", "data");
    }

    private static async Task WaitForEntryAsync(Gateway node)
    {
        var before = await GetIndexAsync();
        await Wait.UntilAsync(async () => await GetIndexAsync() > before, "the leader has recorded the time of the leases");

        async Task<long> GetIndexAsync() => Gateway.Number((await node.CallAsync("maintenance/status"))["raftAppliedIndex"]);
    }
}
