using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores the second of a journal's three clusters. It has continued ids, erased two, and sealed slices of its own.</summary>
internal static class JournalClusterScenario
{
    /// <summary>All are in slices that move to the second cluster.</summary>
    private static readonly string[] s_ids = ["a", "g", "h", "i"];

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        foreach (var node in new[] { 1, 2, 3 })
            workspace.Configure(node, [node], $"storage.segment-size = 64KiB{(node == 1 ? "" : $", node.data-dir = other{node}")}");
        await workspace.StartAsync(1, 2, 3);
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        await ImportAsync(number: 1, s_ids);
        await RunAsync("grow", "second", Ports.Client(1));
        await RunAsync("erase", s_ids[0], "--wait", "--yes");
        await ImportAsync(number: 2, s_ids[1..]);

        // The shared index keys are named after this id.
        await RunAsync("erase", s_ids[^1], "--yes");

        // Notes a delete of the second id in the journal "actorquorum".
        byte[] note = [1, 11, .. "actorquorum"u8, 2, 1, (byte)s_ids[1][0], 1, 0];
        await JournalScenario.CallAsync("NoteDelete", note);
        await RunAsync("grow", "third", Ports.Client(3));
        while (await History.ReadAsync(workspace[1]) is [var newest, var oldest, ..] && !oldest.EndsWith(newest, StringComparison.Ordinal))
            await Task.Delay(1000);
        var expected = await Transcript.RecordAsync(workspace[1], ["cluster", "history"]);
        await workspace.StopAsync(1, 2, 3);
        examples.Add("journal-clusters", expected, workspace.Root, "n1.conf", "data");

        Task RunAsync(params string[] words) => workspace.RunAsync(["journal", .. words, "--endpoints", Ports.Client(2)]);

        async Task ImportAsync(int number, string[] ids)
        {
            const string Rest = """
                "timestamp":"2026-01-01T00:00:00Z","tags":["t"],"manifest":"","writer":"w","serializer_id":4,"serializer_manifest":""
                """;
            var lines = ids.Select(id => $$"""{"persistence_id":"{{id}}","sequence_nr":{{number}},{{Rest}},"payload":"hi"}""");
            await File.WriteAllLinesAsync(Path.Combine(workspace.Root, "events"), lines);
            await RunAsync("import", "events");
        }
    }
}
