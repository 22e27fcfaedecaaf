using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the example <c>restored</c>. Its snapshot has the gap of one restore, and its log has the skip of a second.</summary>
internal static class RestoreScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        await Workload.WriteAndCompactAsync(workspace[1]);
        for (var round = 1; round <= 2; round++)
        {
            await workspace.RunAsync("snapshot", "save", $"{round}.snap", "--endpoints", Ports.Client(1));
            await workspace.StopAsync(1);
            Directory.Delete(Path.Combine(workspace.Root, "data"), recursive: true);
            await workspace.RunAsync("snapshot", "restore", $"{round}.snap", "-c", "n1.conf");
            await workspace.StartAsync(1);
            await Workload.PutAsync(workspace[1], "app/counter", $"after restore {round}");
        }

        var expected = await Transcript.RecordAsync(workspace[1], ["cluster", "members", "history"]);
        await workspace.StopAsync(1);
        examples.Add("restored", expected, workspace.Root, "n1.conf", "data");
    }
}
