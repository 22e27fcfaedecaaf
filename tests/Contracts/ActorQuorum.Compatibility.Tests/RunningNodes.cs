using ActorQuorum.Compatibility.Tests.Items;
using ActorQuorum.Configuration;
using ActorQuorum.Server;
using ActorQuorum.Voting;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Compatibility.Tests;

/// <summary>
/// A cluster of three, and a node of the broadcast election. n1 and n2 run in this process. n3 is started as the first release's
/// documentation says: <c>actorquorum run -c FILE -n n3 -r akka</c>.
/// </summary>
public sealed class RunningNodes : IAsyncLifetime, IDisposable
{
    private readonly ScratchFolder _folder = ScratchFolder.InTemp();
    private readonly Stack<IAsyncDisposable> _started = [];
    private ChildProcess? _oldCommand;

    public string[] Addresses { get; } = [Loopback.FreeAddress(), Loopback.FreeAddress(), Loopback.FreeAddress()];

    public string ConfigFile => GetPath("cluster.conf");

    internal InstrumentItems Instruments { get; } = new();

    public string GetPath(string name) => _folder.GetPath(name);

    public async Task InitializeAsync()
    {
        var members = Addresses.Select((client, i) => new MemberContact($"n{i + 1}", Loopback.FreeAddress(), client));
        var dataDirectory = GetPath("data").Replace('\\', '/');
        _folder.Write("cluster.conf", ClusterSettings.Format("test", members) + $"actorquorum.node.data-dir = \"{dataDirectory}\"");

        // n3 waits longer for a leader, so that the instruments of a leader report in this process.
        var settings = _folder.Write("n3.conf", "include \"cluster.conf\"\nactorquorum.election.timeout = 5m");
        _oldCommand = new([Programs.OldCommand, "run", "-c", settings, "-n", "n3", "-r", "akka"]);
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
        _oldCommand?.Dispose();
        Instruments.Dispose();
        _folder.Dispose();
    }

    private async Task StartAsync(string name)
    {
        var options = NodeOptionsReader.Load(ConfigFile, name);
        var node = await QuorumNode.StartAsync(options, configure: null);
        _started.Push(node);
        _started.Push(await EtcdServer.StartAsync(node, options, NullLoggerFactory.Instance, CancellationToken.None));
    }

    private async Task<bool> CanWriteAsync(string address)
    {
        if (_oldCommand!.HasExited) Assert.Fail($"n3 has exited: {_oldCommand}");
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

[CollectionDefinition(nameof(RunningNodes))]
public sealed class RunningNodesCollection : ICollectionFixture<RunningNodes>;
