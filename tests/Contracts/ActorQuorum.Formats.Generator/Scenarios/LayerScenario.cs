using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the examples <c>layers</c> and <c>large-delete</c>.</summary>
internal static class LayerScenario
{
    /// <summary>The low rate leaves time to kill the node during a merge.</summary>
    private const string Settings = "storage { segment-size = 512KiB, index-memory = 64KiB, maintenance-rate = 1MiB }";

    private const int KeysPerRun = 32;

    /// <summary>A few long keys fill several index files, and the example stays small because they compress well.</summary>
    private static readonly string s_padding = new('k', 8000);

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        await RecordLayersAsync(build, examples);
        await RecordLargeDeleteAsync(build, examples);
    }

    /// <summary>The fourth run starts a merge. The node is killed after a snapshot has listed the first steps.</summary>
    private static async Task RecordLayersAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], Settings);
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.WriteLeasesAsync(node, round: 1);
        for (var run = 1; run <= 3; run++)
        {
            await PutRunAsync(node, run);
            await SaveAsync(workspace, $"unused-{run}.snap");
        }

        var inputs = Directory.GetFiles(workspace.Root, "*.idx", SearchOption.AllDirectories);
        await Workload.DeleteAsync(node, "many/30", "many/31");
        await PutRunAsync(node, run: 4);
        var expected = await Transcript.RecordAsync(node, ["cluster", "leases", "history"]);
        await Wait.UntilAsync(() => Task.FromResult(!inputs.All(File.Exists)), "the merge has replaced a file");
        workspace.Kill(1);
        if (!inputs.Any(File.Exists)) throw new InvalidOperationException("The merge ended before the node was killed. Try again.");
        examples.Add("layers", expected, workspace.Root, "n1.conf", "data");
    }

    /// <summary>While space is short, the leader compacts past a large delete at the compacted revision.</summary>
    private static async Task RecordLargeDeleteAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], Settings);
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await PutRunAsync(node, run: 1);
        await SaveAsync(workspace, "unused.snap");
        await Workload.DeleteAsync(node, "many/02", "many/30");
        var revision = await ReadRevisionAsync(node);
        await node.CallAsync("kv/compaction", new { revision });
        await Workload.SetAlarmAsync(node, isActive: true);
        await Wait.UntilAsync(async () => await ReadRevisionAsync(node) > revision, "the leader has compacted past the delete");
        await Workload.SetAlarmAsync(node, isActive: false);
        await Workload.PutAsync(node, "many/10", "later");
        var expected = await Transcript.RecordAsync(node, ["cluster", "history"]);
        await workspace.StopAsync(1);
        examples.Add("large-delete", expected, workspace.Root, "n1.conf", "data");
    }

    /// <summary>The keys of all runs alternate, so each step of a merge cuts every run.</summary>
    private static async Task PutRunAsync(Gateway node, int run)
    {
        var puts = Enumerable.Range(0, KeysPerRun).Select(number => Workload.Put($"many/{number:00}/{run}/{s_padding}", $"run {run}"));
        await node.CallAsync("kv/txn", new { success = puts });
    }

    private static async Task<long> ReadRevisionAsync(Gateway node)
    {
        var answer = await node.CallAsync("kv/range", new { key = Workload.Utf8("app/counter") });
        return Gateway.Number(answer["header"]!["revision"]);
    }

    /// <summary>This also makes the node take a snapshot of its own.</summary>
    private static Task<string> SaveAsync(Workspace workspace, string file) =>
        workspace.RunAsync("snapshot", "save", file, "--endpoints", Ports.Client(1));
}
