using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records what a leader sends to a follower that lacks only the newest revisions, with backups from before and after.</summary>
internal static class TransferScenario
{
    /// <summary>The low rate leaves time to open the transfer's file before the follower deletes it.</summary>
    private const string Settings =
        "storage { segment-size = 64KiB, index-memory = 64KiB }, snapshot { trailing-entries = 2, rate = 1MiB }";

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        int[] nodes = [1, 2, 3];
        foreach (var number in nodes) workspace.Configure(number, nodes, Settings);
        await workspace.StartAsync(nodes);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.WriteLeasesAsync(node, round: 1);
        for (var i = 0; i < 120; i++) await Workload.PutAsync(node, $"many/{i % 100}", new string('a', i % 70));
        await SaveAsync(workspace, 3, "before.snap");
        await workspace.StopAsync(3);

        await Wait.UntilAsync(node.IsReadyAsync, "the others have a leader");
        await Workload.DeleteAsync(node, "many/6", "many/7");
        for (var i = 0; i < 100; i++) await Workload.PutAsync(node, $"many/{70 + (i % 50)}", new string('b', 600 * i));
        await SaveAsync(workspace, 2, "unused.snap");
        await SaveAsync(workspace, 1, "after.snap");
        await CopyTransferAsync(workspace);

        var expected = await Transcript.RecordAsync(workspace[3], ["leases"]);
        await workspace.StopAsync(nodes);
        examples.Add("transfer", expected, workspace.Root, "before.snap", "transfer.snap", "after.snap");
    }

    /// <summary>This also makes the node take a snapshot of its own.</summary>
    private static Task<string> SaveAsync(Workspace workspace, int node, string file) =>
        workspace.RunAsync("snapshot", "save", file, "--endpoints", Ports.Client(node));

    private static async Task CopyTransferAsync(Workspace workspace)
    {
        var starting = workspace.StartAsync(3);
        await Wait.UntilAsync(() => Task.FromResult(FindParts().Length > 0), "the transfer begins");
        await using var part = new FileStream(FindParts().Single(), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        await starting;
        await using var copy = File.Create(Path.Combine(workspace.Root, "transfer.snap"));
        await part.CopyToAsync(copy);

        string[] FindParts() => Directory.GetFiles(workspace.Root, "*.part", SearchOption.AllDirectories);
    }
}
