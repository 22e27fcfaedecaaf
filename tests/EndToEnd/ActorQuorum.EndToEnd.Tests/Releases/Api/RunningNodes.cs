using ActorQuorum.Configuration;
using ActorQuorum.Server;
using ActorQuorum.Voting;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>
/// A cluster of three and a node of the broadcast election, which together report every metric. n1 and n2 run in this process, where a
/// listener sees their instruments. n3 is an <c>aq</c> process, which adds the metrics of a process.
/// </summary>
public sealed class RunningNodes : IAsyncLifetime, IDisposable
{
    private readonly ScratchFolder _folder = ScratchFolder.InTemp();
    private readonly Stack<IAsyncDisposable> _started = [];
    private ChildProcess? _process;

    public string[] Addresses { get; } = [Loopback.FreeAddress(), Loopback.FreeAddress(), Loopback.FreeAddress()];

    internal InstrumentItems Instruments { get; } = new();

    public async Task InitializeAsync()
    {
        var members = Addresses.Select((client, i) => new MemberContact($"n{i + 1}", Loopback.FreeAddress(), client));
        var dataDirectory = _folder.GetPath("data").Replace('\\', '/');
        _folder.Write("cluster.conf", ClusterSettings.Format("test", members) + $"actorquorum.node.data-dir = \"{dataDirectory}\"");

        // n3 waits longer for a leader, so that the instruments of a leader report in this process.
        var settings = _folder.Write("n3.conf", "include \"cluster.conf\"\nactorquorum.election.timeout = 5m");
        _process = new([ChildProcess.Aq, "run", "-c", settings, "-n", "n3"]);
        await StartAsync("n1");
        await StartAsync("n2");
        _started.Push(await VotingNode.StartAsync(new VotingNodeOptions
        {
            ListenAddress = "127.0.0.1", Port = FreePort.Tcp(), BroadcastAddress = "127.255.255.255", BroadcastPort = FreePort.Udp(),
        }));
        foreach (var address in Addresses) await Eventually.ShouldBeAsync(() => CanWriteAsync(address), $"{address} accepts a write");
    }

    public async Task DisposeAsync()
    {
        foreach (var started in _started) await started.DisposeAsync();
    }

    public void Dispose()
    {
        _process?.Dispose();
        Instruments.Dispose();
        _folder.Dispose();
    }

    private async Task StartAsync(string name)
    {
        var options = NodeOptionsReader.Load(_folder.GetPath("cluster.conf"), name);
        var node = await QuorumNode.StartAsync(options, configure: null);
        _started.Push(node);
        _started.Push(await EtcdServer.StartAsync(node, options, NullLoggerFactory.Instance, CancellationToken.None));
    }

    private async Task<bool> CanWriteAsync(string address)
    {
        if (_process!.HasExited) Assert.Fail($"n3 has exited: {_process}");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var put = new StringContent("""{"key":"YQ==","value":"Yg=="}""");
        try
        {
            using var response = await http.PostAsync(new Uri($"http://{address}/v3/kv/put"), put);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}

// The listener enables all instruments of the process, which would affect other tests.
[CollectionDefinition(nameof(RunningNodes), DisableParallelization = true)]
public sealed class RunningNodesCollection : ICollectionFixture<RunningNodes>;
