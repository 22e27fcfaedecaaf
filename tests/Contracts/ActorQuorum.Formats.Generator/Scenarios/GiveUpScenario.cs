using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>given-up</c>. Its log has the command with which <c>aq recover</c> gives up a damaged value.</summary>
internal static class GiveUpScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.PutAsync(node, "large/lost", new string('l', 300));
        await Workload.PutAsync(node, "large/kept", new string('k', 300));
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));
        await workspace.StopAsync(1);
        foreach (var path in Directory.GetFiles(workspace.Root, "*.val", SearchOption.AllDirectories))
            await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path)).Replace('l', 'x'));

        await workspace.RunAsync("recover", "-c", "n1.conf", "--yes", "--give-up", "large/lost");
        await workspace.StartAsync(1);
        node = workspace[1];
        await Workload.PutAsync(node, "large/later", new string('c', 300));
        var expected = await Transcript.RecordAsync(node, ["cluster", "history"]);
        await workspace.StopAsync(1);
        examples.Add("given-up", expected, workspace.Root, "n1.conf", "data");
    }
}
