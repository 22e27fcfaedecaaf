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
}
