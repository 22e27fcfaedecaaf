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
