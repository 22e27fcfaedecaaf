using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>values</c>. Its snapshot refers to a value file, and its log has later large values.</summary>
internal static class ValueScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.WriteLeasesAsync(node, round: 1);
        foreach (var length in (int[])[64, 65, 3000]) await Workload.PutAsync(node, $"large/{length}", new string('a', length));
        await Workload.PutAsync(node, "large/3000", new string('b', 3000));
        await Workload.DeleteAsync(node, "large/65");
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));
        await Workload.PutAsync(node, "large/later", new string('c', 500));
        var expected = await Transcript.RecordAsync(node, ["cluster", "leases", "history"]);
        await workspace.StopAsync(1);
        examples.Add("values", expected, workspace.Root, "n1.conf", "data");
    }

    /// <summary>Records the example <c>index</c>. Its snapshot lists index files, and its log has later changes.</summary>
    public static async Task RunWithIndexFilesAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage { segment-size = 64KiB, index-memory = 64KiB }");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.WriteLeasesAsync(node, round: 1);
        for (var i = 0; i < 120; i++) await Workload.PutAsync(node, $"many/{i % 100}", new string('a', i % 70));
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));
        await Workload.DeleteAsync(node, "many/65");
        await Workload.PutAsync(node, "many/66", new string('b', 300));
        await workspace.RunAsync("snapshot", "save", "unused-too.snap", "--endpoints", Ports.Client(1));
        foreach (var i in (int[])[1, 50, 65, 66, 99]) await Workload.PutAsync(node, $"many/{i}", "later");
        var expected = await Transcript.RecordAsync(node, ["cluster", "leases", "history"]);
        await workspace.StopAsync(1);
        examples.Add("index", expected, workspace.Root, "n1.conf", "data");
    }
}
