using System.Text;
using System.Text.Json.Nodes;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary>The commands for a journal on several clusters, with real nodes. "alice" is in slice 175, and "bob" in 518.</summary>
public sealed class JournalClusterTests : IAsyncLifetime
{
    private RealCluster First { get; } = new(2, RealCluster.SteadyLeader);

    private RealCluster Second { get; } = new(1);

    public Task InitializeAsync() => Task.WhenAll(First.StartAsync(), Second.StartAsync());

    public async Task DisposeAsync()
    {
        await First.DisposeAsync();
        await Second.DisposeAsync();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_operator_grows_a_journal_erases_an_id_from_all_files_and_accepts_a_restored_cluster()
    {
        await ImportAsync(Line("alice", 1, "kept"), Line("bob", 1, "top secret"));
        var export = $"{First.Nodes[0].DataDirectory}.jsonl";
        await RunAsync("journal export", export, "bob");
        (await RunAsync("journal grow second", Second.Endpoints, "-o", "simple"))
            .ShouldBe($"first, 512, 512, ok, {First.Endpoints}\nsecond, 512, 0, ok, {Second.Endpoints}");
        (await ImportAsync(Line("bob", 1, "top secret"), Line("bob", 2, "top secret".PadRight(200))))
            .ShouldBe("Events imported: 1. Stored or deleted before: 1.");

        (await RunAsync("journal clusters bob")).ShouldBe("bob is in slice 518, on second, and before that on first");
        var shown = (await RunAsync("journal show -o json")).Split('\n').Select(line => JsonNode.Parse(line)!).ToList();
        (await RunAsync("journal show --after", $"{shown[1]["offset"]}")).ShouldMatch(@"^0-1023:1:\d+,\d+  bob #2 [^\n]+$");
        (await CliProcess.SucceedAsync("journal", "list", "-o", "table", "--endpoints", Second.Endpoints)).Output
            .ShouldMatch(@"^bob +highest 2, writes 2,|\nbob +highest 2, writes 2,");
        FindFilesWith("top secret").ShouldNotBeEmpty();
        (await RefuseAsync("journal grow second 127.0.0.1:1")).ShouldContain("Choose another name");
        (await RefuseAsync($"journal grow third {Second.Endpoints}")).ShouldContain("lead to cluster 'second'");
        (await RefuseAsync($"journal grow second {Second.Endpoints} --relieve first")).ShouldContain("--relieve has no effect");
        (await RefuseAsync($"journal accept second {First.Endpoints} --yes")).ShouldContain("'second' is swapped");
        (await RefuseAsync("journal erase bob --yes --key-prefix typo")).ShouldContain("'typo' is empty");
        (await RunAsync("journal erase nobody --yes")).ShouldStartWith("'nobody' had no events");

        (await RefuseAsync($"journal erase bob --yes --exported {export}")).ShouldContain("lacks event 2");
        File.Delete(export);
        await RunAsync("journal export", export, "bob");

        // A repair leaves such a file.
        await RunAsync("snapshot save", Path.Combine(First.Nodes[0].DataDirectory, "replaced.snap"));
        (await RunAsync("journal erase bob --wait --yes --exported", export))
            .ShouldStartWith("Erased 'bob'. Events: 2. Snapshots: 0.\nThe erased data has been removed");
        File.Delete(export);
        FindFilesWith("top secret").ShouldBeEmpty();

        // An erasure for a repair keeps a record with the ID, until the ID is imported or erased for good.
        await RunAsync("journal erase bob --wait --yes");
        FindFilesWith("\u0003bob").ShouldBeEmpty();
        FindFilesWith("kept").ShouldNotBeEmpty();

        await RestoreSecondAsync();
        var doctor = await CliProcess.RunAsync("doctor", "--endpoints", First.Endpoints);
        doctor.Output.ShouldMatch("(?s)failed +journal .*second/.*cluster 'second' was restored");
        (await CliProcess.RunAsync("journal", "show", "bob", "--endpoints", First.Endpoints)).Errors
            .ShouldContain("'second' was restored");
        (await CliProcess.SucceedAsync("journal", "accept", "first", "--yes", "--endpoints", First.Endpoints)).Errors
            .ShouldContain("'second' was restored");
        (await RunAsync("journal accept second --yes -o simple")).ShouldNotContain("failed");
        (await ImportAsync(Line("bob", 1, "again"))).ShouldStartWith("Events imported: 1.");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_drill_restores_all_clusters_in_one_command_and_leaves_the_original_alone()
    {
        await using var firstCopy = new RealCluster(1);
        await using var secondCopy = new RealCluster(1);
        var folder = Path.Combine(First.Folder, "backup");
        await ImportAsync(Line("alice", 1, "a"), Line("bob", 1, "b"));
        await RunAsync("journal grow second", Second.Endpoints);
        await ImportAsync(Line("bob", 2, "c"));
        await RunAsync("journal backup", folder);
        var first = $"first={firstCopy.Nodes[0].ConfigFile}";

        (await CliProcess.RunAsync("journal", "restore", folder, first, "--copy")).Errors.ShouldContain("at the original's");
        await CliProcess.SucceedAsync("journal", "restore", folder, first, $"second={secondCopy.Nodes[0].ConfigFile}", "--copy");
        await Task.WhenAll(firstCopy.StartAsync(), secondCopy.StartAsync());

        (await CliProcess.SucceedAsync("journal", "erase", "bob", "--yes", "--endpoints", firstCopy.Endpoints)).Output
            .ShouldStartWith("Erased 'bob'. Events: 2.");
        (await RefuseAsync($"journal show bob --cluster second={secondCopy.Endpoints}")).ShouldContain("belongs to another journal");
        (await RunAsync("journal show bob")).Split('\n').Length.ShouldBe(2);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_login_goes_only_where_the_operator_has_allowed_it_and_the_doctor_misses_members_in_the_map()
    {
        await ImportAsync(Line("bob", 1, "b"));
        await RunAsync("journal grow second", Second.Endpoints);
        await CliProcess.SucceedAsync(
            "journal", "grow", "half", First.Nodes[0].ClientAddress, "--key-prefix", "other", "--endpoints", Second.Endpoints);
        foreach (var line in new[] { "user add root:secret", "user grant-role root root", "auth enable" })
            await CliProcess.SucceedAsync([.. line.Split(), "--endpoints", Second.Endpoints]);

        (await RefuseAsync("journal show bob --user root:secret")).ShouldContain("endpoints come only from the journal's map");
        (await RunAsync("journal show bob --user root:secret --trust-map")).ShouldStartWith("bob #1");
        (await RunAsync($"journal show bob --user root:secret --cluster second={Second.Endpoints}")).ShouldStartWith("bob #1");

        var doctor = (await CliProcess.RunAsync("doctor", "--user", "root:secret", "--endpoints", First.Endpoints)).Output;
        doctor.ShouldContain("second (it needs a login");
        (await CliProcess.RunAsync("doctor", "--user", "root:secret", "--endpoints", Second.Endpoints)).Output
            .ShouldContain("knows only one of 2 members");
    }

    [Fact]
    public async Task An_import_reads_an_export_however_it_was_saved_and_a_bad_file_changes_nothing()
    {
        using var client = new QuorumClient(Second.Endpoints);
        await TestEvents.StoreAsync(
            client.Store, TestEvents.Record("b\n", 1, null, "\u001b"), TestEvents.Record("ä", 1, "red", "{ \"n\": 1 }"));
        var (exported, copied) = (Path.Combine(First.Folder, "exported"), Path.Combine(First.Folder, "copied"));
        await CliProcess.SucceedAsync("journal", "export", exported, "--endpoints", Second.Endpoints);
        var lines = await File.ReadAllLinesAsync(exported);
        await File.WriteAllTextAsync(exported, string.Join("\r\n\r\n", lines), Encoding.Unicode);

        await RunAsync("journal import", exported);

        await RunAsync("journal export", copied);
        (await File.ReadAllLinesAsync(copied)).Select(WithoutOffset).ShouldBe(lines.Select(WithoutOffset));
        (await FailAsync("{")).ShouldContain("line 2: this is not JSON");
        (await FailAsync(Line("new", 1, "twice"))).ShouldContain("line 2: event 1 of 'new' follows event 1");
        (await FailAsync(Line("ä", 1, "other"))).ShouldContain("differs from the one in the journal");
        (await FailAsync(Line("ä", 3, "gap"))).ShouldContain("would leave a gap");
        (await FailAsync(lines[1].Replace("\"n\":1", "\"n\":2"))).ShouldContain("\"payload\" and \"payload_base64\" differ");
        (await RunAsync("journal list")).ShouldNotContain("new");
        if (OperatingSystem.IsLinux()) (await RefuseAsync("journal import /dev/stdin")).ShouldContain("is a pipe");
        await ImportAsync(Line("late", 3, "third"));
        (await CliProcess.SucceedAsync("journal", "export", $"{copied}2", "late", "--endpoints", First.Endpoints)).Errors
            .ShouldContain("only 1 of the events 1 to 3");

        static string WithoutOffset(string line) => line[line.IndexOf("\"persistence_id\"", StringComparison.Ordinal)..];

        async Task<string> FailAsync(string line)
        {
            await File.WriteAllLinesAsync(exported, [Line("new", 1, "fine"), line]);
            var run = await CliProcess.RunAsync("journal", "import", exported, "--endpoints", First.Endpoints);
            run.ExitCode.ShouldBe(2, run.ToString());
            return run.Errors;
        }
    }

    private static string Line(string id, int number, string payload) => new JsonObject
    {
        ["persistence_id"] = id, ["sequence_nr"] = number, ["timestamp"] = "2026-01-01T00:00:00Z", ["tags"] = new JsonArray("t"),
        ["manifest"] = "", ["writer"] = "w", ["serializer_id"] = 4, ["serializer_manifest"] = "", ["payload"] = payload,
    }.ToJsonString();

    /// <summary>It cannot open the lock file, and the nodes can delete files at any time.</summary>
    private List<string> FindFilesWith(string text) =>
    [
        .. First.Nodes.Concat(Second.Nodes).SelectMany(node => Directory.GetDirectories(node.DataDirectory))
            .SelectMany(Directory.GetFiles).Where(path => ReadIfExists(path).Contains(text, StringComparison.Ordinal)),
    ];

    private static string ReadIfExists(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            return new StreamReader(file, Encoding.Latin1, detectEncodingFromByteOrderMarks: false).ReadToEnd();
        }
        catch (FileNotFoundException)
        {
            return "";
        }
    }

    private async Task RestoreSecondAsync()
    {
        var (node, backup) = (Second.Nodes[0], Path.Combine(Second.Folder, "backup"));
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", Second.Endpoints);
        await node.KillAsync();
        Directory.Delete(node.DataDirectory, recursive: true);
        await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", node.ConfigFile);
        await Second.StartAsync();
    }

    private async Task<string> ImportAsync(params string[] lines)
    {
        var file = Path.Combine(First.Folder, "events");
        await File.WriteAllLinesAsync(file, lines);
        return await RunAsync("journal import", file);
    }

    private async Task<string> RefuseAsync(string line)
    {
        var run = await CliProcess.RunAsync([.. line.Split(), "--endpoints", First.Endpoints, "--timeout", "60s"]);
        run.ExitCode.ShouldNotBe(0, run.ToString());
        return run.Errors;
    }

    private async Task<string> RunAsync(string line, params string[] more) =>
        (await CliProcess.SucceedAsync([.. line.Split(), .. more, "--endpoints", First.Endpoints, "--timeout", "60s"])).Output;
}
