using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores a projection that has not run yet. One deleted event is kept for it, and an erasure has freed another.</summary>
internal static class ProjectionScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        await AppendAsync((byte)'z');
        await RunAsync("projections", "view", "--from", "end", "--yes");
        foreach (var id in "ab"u8.ToArray())
        {
            await AppendAsync(id);
            byte[] key = [.. "akka-persistence/actorquorum/h"u8, 1, id];
            var createdAt = (byte)Gateway.Number((await workspace[1].CallAsync("kv/range", new { key }))["kvs"]![0]!["create_revision"]);
            byte[] trim = [1, 11, .. "actorquorum"u8, 2, 1, id, 2, 1];
            byte[] delete = [1, 2, 1, id, createdAt, 1, .. new byte[4], 1, 0, (byte)trim.Length, .. trim];
            await JournalScenario.CallAsync("ChangeJournal", [1, .. new byte[16], 11, .. "actorquorum"u8, .. new byte[8], .. delete]);
        }

        await RunAsync("erase", "b", "--yes");
        var expected = await workspace.RecordCompactedAsync(1);
        await workspace.StopAsync(1);
        examples.Add("projection", expected, workspace.Root, "n1.conf", "data");

        Task RunAsync(params string[] words) => workspace.RunAsync(["journal", .. words, "--endpoints", Ports.Client(1)]);
    }

    /// <summary>Stores the events "hi" and "ho" in one record.</summary>
    private static Task AppendAsync(byte id)
    {
        byte[] pair = [1, 0, 0, 2, 1, 9, 1, 0, 0, 4, 0, 0, 2, .. "hi"u8, 1, 0, 0, 2, .. "ho"u8];
        return JournalScenario.CallAsync(
            "Append", [1, .. new byte[16], 11, .. "actorquorum"u8, 0, 1, 2, 1, id, 0, 2, 0, (byte)pair.Length, .. pair]);
    }
}
