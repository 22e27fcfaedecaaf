using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Samples;
using ActorQuorum.Server;
using ActorQuorum.TestKit.Cluster;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

/// <summary>Follows "Members that differ" in docs/operate/corruption.md. The nodes run here, so the test can damage them.</summary>
public sealed class DifferingMemberTests : IAsyncLifetime, IDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly string _members = SampleProcesses.DescribeCluster(3);
    private readonly List<(QuorumNode Node, EtcdServer Server)> _running = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var (node, server) in _running)
        {
            await server.DisposeAsync();
            await node.DisposeAsync();
        }

        _running.Clear();
    }

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("revisions")]
    [InlineData("hashes")]
    public async Task Members_that_all_differ_continue_from_the_backup_of_one(string difference)
    {
        var nodes = await StartAsync(Configure("old", difference == "hashes" ? "2s" : "1h"));
        foreach (var key in new[] { "a", "b" }) await nodes[0].Store.PutAsync(key, "value");
        foreach (var command in new[] { "user add root:secret", "user grant-role root root", "auth enable" })
            await CliProcess.SucceedAsync([.. command.Split(' '), "--endpoints", _running[0].Server.Address]);
        foreach (var node in nodes) await node.Store.GetAsync("b");
        if (difference == "hashes") await ChangeValuesAsync(nodes);
        else await ChangeRevisionsAsync(nodes);

        var backup = Path.Combine(_folder.Path, "n3.snap");
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", _running[2].Server.Address, "--user", "root:secret");
        await DisposeAsync();
        var files = Configure("new", "1h");
        foreach (var file in files) await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", file, "--all-members");
        nodes = await StartAsync(files);

        await Poll.UntilAsync("the alarm ends", () => nodes.All(node => node.Replica.View.State.View.Alarms.IsEmpty), () => "");
        await nodes[0].Store.PutAsync("c", "value");
        foreach (var node in nodes)
            foreach (var key in new[] { "a", "b", "c" })
                (await node.Store.GetAsync(key))!.Value.ToString().ShouldBe("value");
    }

    private static Task ChangeValuesAsync(QuorumNode[] nodes)
    {
        MemoryCorruption.FlipBit(nodes[0].Replica.Store, "a");
        MemoryCorruption.FlipBit(nodes[1].Replica.Store, "b");
        return Poll.UntilAsync(
            "the alarm is raised", () => nodes[2].Replica.View.State.View.Alarms.Raised.Any(alarm => alarm.MemberId == 0), () => "");
    }

    private static async Task ChangeRevisionsAsync(QuorumNode[] nodes)
    {
        var put = Command.Encode(CommandKind.Put, StringCommands.Put("a", "forged").Span[Command.PrefixBytes..], Caller.Process);
        foreach (var at in new[] { 0, 1, 1 }) nodes[at].Replica.Store.Apply(0, put);

        // The members can drain before this put gets its response.
        await Record.ExceptionAsync(() => nodes[2].Store.PutAsync("next", "entry"));
        await Poll.UntilAsync("all members withdraw", () => nodes.All(node => node.Replica.View.IsDivergent), () => "");
    }

    private string[] Configure(string directory, string checkInterval) =>
    [
        .. Enumerable.Range(1, 3).Select(number => _folder.Write(
            $"n{number}.conf",
            $"{_members}{RealCluster.NodeConfig($"n{number}", Path.Combine(_folder.Path, directory, $"n{number}"))}\n"
            + $"actorquorum {{ storage.check-interval = {checkInterval}, limits.request-timeout = 30s }}")),
    ];

    private async Task<QuorumNode[]> StartAsync(string[] files)
    {
        foreach (var options in files.Select(file => NodeOptionsReader.Load(file, null)))
        {
            var node = await QuorumNode.StartAsync(options);
            _running.Add((node, await EtcdServer.StartAsync(node, "127.0.0.1:0", options.Limits, NullLoggerFactory.Instance, default)));
        }

        return [.. _running.Select(running => running.Node)];
    }
}
