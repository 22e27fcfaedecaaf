using System.Text.Json.Nodes;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

public sealed class JournalTests(OneNode one) : IClassFixture<OneNode>
{
    private string Address => one.Cluster.Endpoints;

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_operator_lists_shows_follows_measures_and_exports_events_within_the_permissions()
    {
        const string Json = "{ \"n\":\n 12345678901234567890 }";
        using var folder = new ScratchFolder();
        using var client = new QuorumClient(Address);
        await TestEvents.StoreAsync(
            client.Store, TestEvents.Record("b\n", 1, null, "\u001b"), TestEvents.Record("a", 1, "red", "one", Json));

        (await RunAsync("journal list")).ShouldBe("a\nb\\x0a");
        (await RunAsync("journal list -o table")).ShouldMatch(@"^a +highest 2, writes 1, snapshots 0\nb\S+ +highest 1, ");
        (await RunAsync("journal show a --last 1")).ShouldBe("""a #2  2026-01-01T00:00:00.0000000Z  [red]  {"n":12345678901234567890}""");
        (await RunAsync("journal sizes -o simple")).ShouldMatch(@"^events, 3, \d{3}\nsnapshots, 0, 0\nindex keys, 1, ");
        (await CliProcess.RunAsync("journal", "sizes", "nobody", "--endpoints", Address)).Errors.ShouldContain("'nobody' has no events");
        var file = Path.Combine(folder.Path, "events");
        await RunAsync("journal export", file);
        var lines = File.ReadLines(file).Select(line => JsonNode.Parse(line)!).ToList();
        lines.Select(line => new Bytes(Convert.FromBase64String($"{line["payload_base64"]}")).ToString()).ShouldBe(["\u001b", "one", Json]);

        await using (var follow = CliProcess.Start($"journal show --tag red -f --after {lines[1]["offset"]} --endpoints {Address}".Split()))
        {
            await follow.WaitForOutputAsync("a #2");
            await TestEvents.StoreAsync(client.Store, TestEvents.Record("c", 1, "blue", ""), TestEvents.Record("a", 3, "red", ""));
            await follow.WaitForOutputAsync("a #3");
            follow.Output.Split('\n').Length.ShouldBe(2);
        }

        (await RunAsync($"journal projections sum --from {lines[1]["offset"]} -y -o simple")).ShouldStartWith("sum, all events, moving");
        await RunAsync("journal projections sum --skip a:2 -y");
        (await CliProcess.RunAsync($"journal projections sum --skip a:1 -y --endpoints {Address}".Split())).ExitCode.ShouldBe(1);
        await RunAsync("journal projections sum --remove -y");
        (await RunAsync("journal projections -o json")).ShouldBe("[]");

        foreach (var line in "user add root:r,user grant-role root root,user add u:p,role add r,user grant-role u r".Split(','))
            await RunAsync(line);
        await RunAsync("role grant-permission r read akka-persistence/actorquorum/ --prefix");
        await RunAsync("auth enable");
        using var user = new QuorumClient(new QuorumClientOptions { Endpoints = [Address], User = "u", Password = "p" });
        (await Should.ThrowAsync<QuorumException>(AppendAsync)).Message.ShouldContain("permission denied");
        await RunAsync("role grant-permission r readwrite akka-persistence/actorquorum/ --prefix --user root:r");
        await AppendAsync();

        Task AppendAsync() => TestEvents.StoreAsync(user.Store, TestEvents.Record("a", 4, null, ""));
    }

    private async Task<string> RunAsync(string line, params string[] more)
    {
        var run = await CliProcess.RunAsync([.. line.Split(), .. more, "--endpoints", Address]);
        run.ExitCode.ShouldBe(0, run.ToString());
        return run.Output;
    }
}
