using ActorQuorum.Cli.Invocation;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Scenarios;
using ActorQuorum.Formats.Tests.Harness;

namespace ActorQuorum.Formats.Tests;

/// <summary>The commands for a disaster keep the operator from losing data or splitting the cluster.</summary>
public sealed class OfflineCommandTests
{
    [Fact]
    public async Task Restore_says_that_it_is_for_one_member()
    {
        using var example = new Example("0.2.0/backup");

        var output = await Aq.ShouldSucceedAsync("snapshot", "restore", example.Backup, "-c", example.GetConfig("n1"));

        output.ShouldContain("Restore only this member");
    }

    [Theory]
    [InlineData("--initial-cluster a=http://h:1,b=http://h:2", "has no member 'default': set --name to one of a, b")]
    [InlineData("--name a --initial-cluster a=h:1", "needs URLs such as")]
    [InlineData("--name a --initial-cluster http://h:1", "needs members such as")]
    [InlineData("--name a --initial-cluster a=http://h:1,b=http://h:1", "gives h:1 to several members")]
    [InlineData("--name a --initial-cluster a=http://h:1 --initial-advertise-peer-urls http://h:2", "has a at h:1, but")]
    [InlineData("--name ../a", "--name must have")]
    [InlineData("--initial-cluster-token t -c n1.conf", "both describe the cluster")]
    [InlineData("--initial-cluster-token t --set storage.quota=1", "storage.quota")]
    [InlineData("--bump-revision -1", "--bump-revision must be between")]
    public async Task Restore_explains_a_wrong_option_of_etcdutl(string options, string message)
    {
        var (exitCode, output) = await Aq.RunAsync(["snapshot", "restore", "missing.db", .. options.Split(' ')]);

        exitCode.ShouldBe(ExitCode.Usage, output);
        output.ShouldContain(message);
    }

    [Fact]
    public async Task Restore_keeps_its_own_higher_skip_and_compacts_after_it()
    {
        using var example = new Example("0.2.0/backup");
        var saved = Gateway.Number(example["history"][0].Split(' ')[^1]);
        string[] restore = ["snapshot", "restore", example.Backup, "--mark-compacted", "--bump-revision", "1000"];
        await using var nodes = new ExampleNodes(example);

        await Aq.ShouldSucceedAsync([.. restore, "-c", example.GetConfig("n1")]);

        await nodes.StartAsync("n1");
        await Eventually.ShouldBeAsync(nodes["n1"].IsReadyAsync, "the node serves reads");
        await nodes["n1"].LogInAsync("root", Workload.RootPassword);
        var read = new { key = Workload.Utf8("app/counter"), revision = saved };
        (await Should.ThrowAsync<GatewayException>(() => nodes["n1"].CallAsync("kv/range", read))).Message.ShouldContain("compacted");
        var current = await nodes["n1"].CallAsync("kv/range", new { read.key });
        Gateway.Number(current["header"]!["revision"]).ShouldBeGreaterThan(saved + 1_000_000);
    }

    [Fact]
    public async Task Recover_shows_only_the_term_of_the_last_entry()
    {
        using var example = new Example("0.2.0/cluster");

        var output = await Aq.ShouldSucceedAsync("recover", "-c", example.GetConfig("n1"), "--yes");

        output.Split('\n').Where(line => line.StartsWith("has ", StringComparison.Ordinal)).ShouldHaveSingleItem().TrimEnd()
            .ShouldMatch(@"^has +entries up to index \d+; the last entry has term \d+$");
    }

    [Fact]
    public async Task Status_fails_if_the_endpoints_belong_to_several_clusters()
    {
        using var example = new Example("0.2.0/cluster");
        await using var nodes = new ExampleNodes(example);
        foreach (var node in (string[])["n1", "n2"]) await Aq.ShouldSucceedAsync("recover", "-c", example.GetConfig(node), "--yes");
        await nodes.StartAsync("n1", "n2");
        var (first, second) = (nodes.GetAddress("n1"), nodes.GetAddress("n2"));

        var output = await Aq.ShouldFailAsync("status", "--endpoints", $"{first},{second}", "--timeout", "60s");

        output.ShouldContain("2 different clusters");
        output.ShouldContain($"({first})");
        output.ShouldContain($"({second})");
    }
}
