using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

public sealed class WatchTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    public async Task A_watch_neither_misses_nor_repeats_changes_when_a_node_is_killed()
    {
        var watched = await _cluster.LeaderAsync();
        var others = _cluster.Nodes.Where(node => node != watched).ToArray();
        var endpoints = string.Join(',', others.Prepend(watched).Select(node => node.ClientAddress));
        var first = (await watched.PutAsync("kill/before", "")).Header.Revision;
        await using var watch = CliProcess.Start(
            "watch", "kill/", "--prefix", "--rev", $"{first}", "--timeout", "40s", "--endpoints", endpoints);
        await watch.WaitForOutputAsync("kill/before");
        for (var i = 0; i < 20; i++) await watched.PutAsync("kill/key", $"value {i}");
        await watched.KillAsync();
        await Poll.GetAsync("the others accept writes", async () => await others[0].PutAsync("other", ""), _cluster.Describe);
        for (var i = 20; i < 40; i++) await others[i % 2].PutAsync("kill/key", $"value {i}");
        await watch.WaitForOutputAsync("value 39");

        watch.Output.Split('\n').Where(line => line.StartsWith("value ", StringComparison.Ordinal))
            .ShouldBe(Enumerable.Range(0, 40).Select(i => $"value {i}"));
        watched.Start();
        await _cluster.LeaderAsync();
    }

    [Fact]
    public async Task The_formats_show_puts_and_deletes()
    {
        var node = await _cluster.LeaderAsync();
        var first = (await node.PutAsync("format/a", "1")).Header.Revision;
        await CliProcess.RunAsync("del", "format/a", "--endpoints", node.ClientAddress);
        (await PrintAsync(node, first, "simple", lines: 6)).ShouldBe("PUT\nformat/a\n1\nDELETE\nformat/a\n");
        (await PrintAsync(node, first, "table", lines: 2))
            .ShouldBe($"{first,8}  put     format/a = 1\n{first + 1,8}  delete  format/a  (was 1)");
        (await PrintAsync(node, first, "json", lines: 1)).ShouldContain(
            $$$"""{"type":1,"kv":{"key":"Zm9ybWF0L2E=","mod_revision":{{{first + 1}}}}""");
    }

    [Fact]
    public async Task Watching_from_a_compacted_revision_fails()
    {
        var node = await _cluster.LeaderAsync();
        var revision = (await node.PutAsync("compacted", "1")).Header.Revision;
        await CliProcess.RunAsync("compact", $"{revision}", "--endpoints", node.ClientAddress);
        var watch = await CliProcess.RunAsync("watch", "compacted", "--rev", "1", "--endpoints", node.ClientAddress);
        (watch.ExitCode, watch.Errors).ShouldBe(
            (1, "aq: cannot watch from revision 1: it has been compacted. "
                + $"To start from the oldest available revision, use --rev {revision}"));
    }

    private static async Task<string> PrintAsync(RealNode node, long revision, string format, int lines)
    {
        string[] previous = format == "table" ? ["--prev-kv"] : [];
        await using var watch = CliProcess.Start(
            ["watch", "format/", "--prefix", "--rev", $"{revision}", "-o", format, "--endpoints", node.ClientAddress, .. previous]);
        await Poll.UntilAsync(
            "all events are printed",
            () => Task.FromResult(watch.Output.Split('\n').Length >= lines && watch.Output.Length > 0),
            watch.ToString);
        return watch.Output;
    }
}
