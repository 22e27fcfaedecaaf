using System.Text.Json.Nodes;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Scenarios;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.Voting;
using ActorQuorum.Voting.Epochs;

namespace ActorQuorum.Formats.Tests;

/// <summary>Today's code opens the files of earlier builds, and gives the answers that those builds gave.</summary>
public sealed class StoredExampleTests
{
    public static TheoryData<string> DataDirectories =>
    [
        .. Example.All.Except(Example.Releases)
            .Where(name => name.Split('/')[1] is not ("backup" or "transfer" or "vote" or "processor")),
    ];

    public static TheoryData<string> Killed => Example.Named("killed");

    public static TheoryData<string> Clusters => Example.Named("cluster");

    public static TheoryData<string> Backups => Example.Named("backup");

    public static TheoryData<string> Votes => Example.Named("vote");

    [Theory]
    [MemberData(nameof(DataDirectories))]
    public async Task A_data_directory_opens_whole_and_accepts_writes(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);
        example.HideThatItIsACopy();
        await nodes.StartAsync(example.Nodes);

        await nodes.ShouldAnswerAsync(example.Answers);
        var deletion = await nodes[example.Nodes[0]].CallAsync("kv/deleterange", new { key = Workload.Utf8("app/counter") });
        Gateway.Number(deletion["deleted"]).ShouldBe(1);
        $"revision {Gateway.Number(deletion["header"]!["revision"]) - 1}".ShouldBe(example["history"][0]);
    }

    [Fact]
    public async Task The_logouts_of_the_snapshot_and_of_the_log_both_count()
    {
        using var example = new Example("0.14.0-logout/logouts");
        await using var nodes = new ExampleNodes(example);
        example.HideThatItIsACopy();
        await nodes.StartAsync("n1");
        await nodes.ShouldAnswerAsync(example.Answers);

        ((long)nodes.GetNode("n1").View.State.View.Auth.Users["root"].Logouts).ShouldBe(2);
    }

    [Fact]
    public async Task A_copied_directory_opens_whole_and_skips_revisions()
    {
        using var example = new Example("0.12.0-projection/projection");
        await using var nodes = new ExampleNodes(example);

        await nodes.StartAsync("n1");

        await nodes.ShouldContinueAsync("n1");
    }

    [Theory]
    [MemberData(nameof(Killed))]
    public async Task A_watch_replays_the_stored_history(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);
        example.HideThatItIsACopy();
        await nodes.StartAsync("n1");
        await nodes.ShouldAnswerAsync(example.Answers);
        var oldest = Gateway.Number(example["history"][1].Split(' ')[^1]);
        string[] expected = [.. example["history"].Skip(2).Where(line => !line.StartsWith($"at {oldest}:", StringComparison.Ordinal))];

        var events = await WatchAsync(nodes["n1"], oldest + 1, expected.Length).InTime();

        events.ShouldBe(expected, ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Killed))]
    public async Task Solo_keeps_the_data(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);

        await Aq.ShouldSucceedAsync("solo", "-c", example.GetConfig("n1"), "--yes");

        await nodes.StartAsync("n1");
        await nodes.ShouldContinueAsync("n1");
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public async Task A_member_that_joined_recovers_the_cluster(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);

        await Aq.ShouldSucceedAsync("recover", "-c", example.GetConfig("n4"), "--yes");

        await nodes.StartAsync("n4");
        await nodes.ShouldContinueAsync("n4");
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public async Task A_reset_member_receives_the_stored_snapshot_from_its_leader(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);
        string[] stored = [.. example.Nodes.Except(["n3"]).Select(node => Path.GetFileName(example.FindSnapshot(node)))];

        await Aq.ShouldSucceedAsync("reset", "-c", example.GetConfig("n3"), "--yes");
        example.Files.ShouldNotContain(path => path.Contains(Path.Combine("n3", "snapshots"), StringComparison.Ordinal));
        await nodes.StartAsync(example.Nodes);

        await nodes.ShouldAnswerAsync(example.DataAnswers);
        await nodes.StopAsync();
        stored.ShouldContain(Path.GetFileName(example.FindSnapshot("n3")));
    }

    [Theory]
    [MemberData(nameof(Backups))]
    public async Task A_backup_is_restored_whole(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);

        await Aq.ShouldSucceedAsync("snapshot", "restore", example.Backup, "-c", example.GetConfig("n1"));

        await nodes.StartAsync("n1");
        await nodes.ShouldContinueAsync("n1");
    }

    [Theory]
    [MemberData(nameof(Backups))]
    public void A_backup_has_its_recorded_status(string name)
    {
        using var example = new Example(name);
        var expected = JsonNode.Parse(string.Concat(example["snapshot status"]))!;

        var content = SnapshotContent.ReadAndVerify(example.Backup);

        string[] fields = ["index", "term", "revision", "totalKey", "totalSize", "hash", "cluster", "created"];
        string[] actual =
        [
            $"{content.Header.Index}", $"{content.Header.Term}", $"{content.Revision}", $"{content.Keys}", $"{content.SizeBytes}",
            content.Hash, $"{content.Header.ClusterId:x16}", $"{content.Header.Created:O}",
        ];
        actual.ShouldBe(fields.Select(field => $"{expected[field]}"));
    }

    [Theory]
    [MemberData(nameof(Votes))]
    public void A_voting_node_keeps_its_epoch(string name)
    {
        using var example = new Example(name);

        using var file = EpochFile.Open(
            new LocalFileSystem(), Path.Combine(example.Root, "data", "v1"), VotingStartup.GetClusterId("example"));

        file.Current.ToString().ShouldBe(example["epoch"].ShouldHaveSingleItem());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_processor_command_keeps_its_encoding(byte format)
    {
        var calls = new List<byte[]>();
        ProcessorHandler handler = (_, payload) =>
        {
            calls.Add(payload.ToArray());
            return default;
        };
        var store = new KeyValueStore(processors: new([new("add", handler)]));

        store.Apply(1, (byte[])[format, 6, 0x0a, 3, .. "add"u8, 0x12, 2, 7, 8]).IsSuccess.ShouldBeTrue();

        calls.ShouldHaveSingleItem().ShouldBe([7, 8]);
    }

    [Fact]
    public void A_membership_of_the_first_format_keeps_its_encoding() =>
        Membership.Decode([7, 0, 0, 0, 0, 0, 0, 0, 70, 0, 0, 0, 0, 0, 0, 0]).Voters.ShouldBe([new Voter(new(7), 70)]);

    /// <summary>Returns events in the form of <see cref="History"/>.</summary>
    private static async Task<List<string>> WatchAsync(Gateway node, long revision, int count)
    {
        byte[] all = [0];
        using var response = await node.SendAsync(
            "watch", new { create_request = new { key = all, range_end = all, start_revision = revision } }, CancellationToken.None);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        List<string> events = [];
        while (events.Count < count && await reader.ReadLineAsync() is { } line)
        {
            foreach (var change in Gateway.Items(JsonNode.Parse(line)!["result"]!["events"]))
            {
                var pair = change["kv"]!;
                var text = change["type"]?.ToString() == "DELETE" ? $"{History.Show(pair["key"])} deleted" : History.Describe(pair);
                events.Add($"at {pair["mod_revision"]}: {text}");
            }
        }

        return events;
    }
}
