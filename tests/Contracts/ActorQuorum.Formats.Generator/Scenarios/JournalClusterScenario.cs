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
        await StartAsync(workspace, 1, 2, 3);
        await ImportAsync(workspace, number: 1, s_ids);
        await RunAsync("grow", "second", Ports.Client(1));
        await RunAsync("erase", s_ids[0], "--wait", "--yes");
        await ImportAsync(workspace, number: 2, s_ids[1..]);

        // The shared index keys are named after this id.
        await RunAsync("erase", s_ids[^1], "--yes");

        // Notes a delete of the second id in the journal "actorquorum".
        byte[] note = [1, 11, .. "actorquorum"u8, 2, 1, (byte)s_ids[1][0], 1, 0];
        await JournalScenario.CallAsync("NoteDelete", note);
        await RunAsync("grow", "third", Ports.Client(3));
        var expected = await workspace.RecordCompactedAsync(1);
        await workspace.StopAsync(1, 2, 3);
        examples.Add("journal-clusters", expected, workspace.Root, "n1.conf", "data");

        Task RunAsync(params string[] words) => workspace.RunAsync(["journal", .. words, "--endpoints", Ports.Client(2)]);
    }

    /// <summary>
    /// Stores the second of two clusters twice: with the records of moved IDs in its log, and after <c>aq journal restore</c> has detached
    /// it from the original journal.
    /// </summary>
    public static async Task RunRestoreAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        await StartAsync(workspace, 1, 2);
        await ImportAsync(workspace, number: 1, s_ids);
        await workspace.RunAsync("journal", "grow", "second", Ports.Client(1), "--endpoints", Ports.Client(2));
        await RecordAsync("journal-grown");

        await workspace.StartAsync(1);
        await workspace.RunAsync("journal", "backup", "backup", "--endpoints", Ports.Client(2));
        await workspace.StopAsync(1, 2);
        foreach (var folder in (string[])["data", "other2"]) Directory.Delete(Path.Combine(workspace.Root, folder), recursive: true);
        await workspace.RunAsync("journal", "restore", "backup", "first=n2.conf", "second=n1.conf");
        await workspace.StartAsync(1);
        await RecordAsync("journal-restored");

        async Task RecordAsync(string name)
        {
            var expected = await workspace.RecordCompactedAsync(1);
            await workspace.StopAsync(1);
            examples.Add(name, expected, workspace.Root, "n1.conf", "data");
        }
    }

    private static async Task ImportAsync(Workspace workspace, int number, string[] ids)
    {
        const string Rest = """
            "timestamp":"2026-01-01T00:00:00Z","tags":["t"],"manifest":"","writer":"w","serializer_id":4,"serializer_manifest":""
            """;
        var lines = ids.Select(id => $$"""{"persistence_id":"{{id}}","sequence_nr":{{number}},{{Rest}},"payload":"hi"}""");
        await File.WriteAllLinesAsync(Path.Combine(workspace.Root, "events"), lines);
        await workspace.RunAsync("journal", "import", "events", "--endpoints", Ports.Client(2));
    }

    /// <summary>Starts each node as a cluster of its own.</summary>
    private static async Task StartAsync(Workspace workspace, params int[] nodes)
    {
        foreach (var node in nodes)
            workspace.Configure(node, [node], $"storage.segment-size = 64KiB{(node == 1 ? "" : $", node.data-dir = other{node}")}");
        await workspace.StartAsync(nodes);
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
    }
}
