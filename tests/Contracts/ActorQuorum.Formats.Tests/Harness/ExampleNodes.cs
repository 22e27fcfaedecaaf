using ActorQuorum.Configuration;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Server;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Formats.Tests.Harness;

/// <summary>Runs today's nodes on an example. Peers are connected in memory, so the stored addresses are only names.</summary>
internal sealed class ExampleNodes(Example example) : IAsyncDisposable
{
    private readonly Config _network = LocalNodes.NetworkSettings($"example{Guid.NewGuid():n}");
    private readonly Dictionary<string, (QuorumNode Node, EtcdServer Server, Gateway Gateway)> _running = [];
    private readonly RecordingLoggers _log = new();

    public Gateway this[string name] => _running[name].Gateway;

    /// <summary>Adds processors to the nodes.</summary>
    public Action<QuorumBuilder>? Configure { get; init; }

    public QuorumNode GetNode(string name) => _running[name].Node;

    public string GetAddress(string name) => _running[name].Server.Address;

    public async Task StartAsync(params IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            // With the default intervals, no new snapshot replaces the stored one during a test.
            var options = example.GetOptions(name) with { Akka = _network, Snapshot = new() };
            var node = await QuorumNode.StartAsync(options, Configure, _log);
            var server = await EtcdServer.StartAsync(node, "127.0.0.1:0", options.Limits, NullLoggerFactory.Instance, default);
            _running.Add(name, (node, server, new(server.Address)));
        }
    }

    /// <summary>Checks every running node. Afterwards, the gateways are logged in as root if the example has users.</summary>
    public async Task ShouldAnswerAsync(IReadOnlyList<Answer> expected)
    {
        expected.ShouldContain(answer => answer.IsHistory);
        foreach (var (name, (_, _, gateway)) in _running)
        {
            await WaitUntilReadyAsync(name);
            var actual = await Transcript.RecordAsync(gateway, expected.Select(answer => answer.Question));
            actual.ShouldBe(string.Concat(expected), name);
        }
    }

    /// <summary>Checks a new cluster that has the example's data. Its history must end with skipped revisions.</summary>
    public async Task ShouldContinueAsync(string name)
    {
        await WaitUntilReadyAsync(name);
        var stored = example.Answers.Single(answer => answer.IsHistory).Lines;
        var before = Gateway.Number(stored[0].Split(' ')[^1]);
        var after = _running[name].Node.Status.Revision;
        after.ShouldBeGreaterThan(before + 1_000_000);
        string[] history = [$"revision {after}", .. stored.Skip(1), $"{History.SkippedPrefix}{before + 1} to {after - 1}"];
        await ShouldAnswerAsync([.. example.DataAnswers.Select(answer => answer.IsHistory ? answer with { Lines = history } : answer)]);
    }

    public async Task StopAsync()
    {
        foreach (var (node, server, gateway) in _running.Values)
        {
            gateway.Dispose();
            await server.DisposeAsync();
            await node.DisposeAsync();
        }

        _running.Clear();
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    private async Task WaitUntilReadyAsync(string name)
    {
        try
        {
            await Eventually.ShouldBeAsync(this[name].IsReadyAsync, $"{name} serves reads");
        }
        catch (ShouldAssertException e)
        {
            throw new TimeoutException($"{name} does not serve reads. The nodes have logged:\n{string.Join('\n', _log.VisibleLines)}", e);
        }
    }
}
