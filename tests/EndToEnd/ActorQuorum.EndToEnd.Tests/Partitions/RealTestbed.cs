using System.Net;
using System.Text;
using ActorQuorum.Chaos.Pressure;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Partitions;

/// <summary>
/// Runs a scenario against <c>aq</c> processes. Each node and each program reaches each node through a proxy of its own, which a partition
/// stalls. The programs run in the test's process.
/// </summary>
internal sealed class RealTestbed : ITestbed, IAsyncDisposable
{
    private readonly RealCluster _cluster = new(ITestbed.Nodes.Length);
    private readonly List<(string From, string To, SlowLink Proxy)> _links = [];
    private readonly Dictionary<string, Application> _programs = [];
    private readonly List<QuorumClient> _clients = [];

    public RealTestbed(string[] programs)
    {
        foreach (var node in _cluster.Nodes)
        {
            var peers = _cluster.Nodes.Where(peer => peer != node)
                .Select(peer => $"\"{peer.Name}={AddLink(node.Name, peer.Name, peer.PeerAddress)}\"");
            File.AppendAllText(node.ConfigFile, $"actorquorum.peers.dial = [{string.Join(", ", peers)}]\n");
        }

        foreach (var name in programs)
        {
            var client = new QuorumClient([.. _cluster.Nodes.Select(node => AddLink(name, node.Name, node.ClientAddress))]);
            _clients.Add(client);
            _programs[name] = new(client.Store, new(client.Store), TimeProvider.System);
        }
    }

    public async Task StartAsync()
    {
        await _cluster.StartAsync();
        foreach (var node in _cluster.Nodes) await node.WriteAsync("started", node.Name);
    }

    public Task<T> Start<T>(string program, Func<Application, Task<T>> work) => work(_programs[program]);

    public async Task<Task<T>> StartAndLoseResponseAsync<T>(string program, string key, Func<Application, Task<T>> write)
    {
        var proxies = GetProxies(program);
        proxies.ForEach(proxy => proxy.Forwarding = StallResponsesAtKey);
        var writing = Start(program, write);
        await Poll.UntilAsync("the write is applied", async () => await _cluster.Nodes[0].GetAsync(key) is not null, _cluster.Describe);
        Isolate(program);
        return writing;

        void StallResponsesAtKey(ReadOnlySpan<byte> request)
        {
            if (request.IndexOf(Encoding.UTF8.GetBytes(key)) >= 0) proxies.ForEach(proxy => proxy.StallResponses());
        }
    }

    public void Partition(params string[][] sides)
    {
        foreach (var (from, to, proxy) in _links)
            if (sides.Any(side => side.Contains(from) && !side.Contains(to))) Stall(proxy);
    }

    public void Isolate(string program) => GetProxies(program).ForEach(Stall);

    public void Heal() => _links.ForEach(link => link.Proxy.Resume());

    /// <summary>The nodes see the same as after a crash: the program's connections close without a cancellation of its calls.</summary>
    public void Crash(string program) => GetProxies(program).ForEach(proxy => proxy.Dispose());

    public async Task CrashLeaderAsync() => await (await _cluster.LeaderAsync()).KillAsync();

    public Task RunForAsync(TimeSpan time) => Task.Delay(time);

    public Task RunUntilAsync(Func<bool> condition, string what) => Poll.UntilAsync(what, condition, _cluster.Describe);

    public Task RunUntilLeaderlessAsync(params string[] nodes) => Poll.UntilAsync(
        "the nodes have noticed the partition",
        async () =>
        {
            var statuses = await Task.WhenAll(_cluster.Nodes.Select(node => node.StatusAsync()));
            var byCutOff = statuses.Index().ToLookup(node => nodes.Contains(ITestbed.Nodes[node.Index]), node => node.Item);
            var connected = byCutOff[false].Select(status => status?.Header.MemberId).ToList();
            return byCutOff[true].All(status => status is { Leader: 0 })
                && byCutOff[false].All(status => status is not null && connected.Contains(status.Leader));
        },
        _cluster.Describe);

    /// <summary>A node passes on its commands in order, so a completed write proves that it holds no earlier one.</summary>
    public async Task<StoreEntry?> ReadSettledAsync(string key)
    {
        foreach (var node in _cluster.Running) await node.WriteAsync("settled", node.Name);
        using var client = new QuorumClient(_cluster.Endpoints);
        return await client.Store.GetAsync(key);
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _links.ForEach(link => link.Proxy.Dispose());
        await _cluster.DisposeAsync();
    }

    private static void Stall(SlowLink proxy)
    {
        proxy.StallRequests();
        proxy.StallResponses();
    }

    private List<SlowLink> GetProxies(string program) => [.. _links.Where(link => link.From == program).Select(link => link.Proxy)];

    /// <summary>Returns the address of a new proxy for <paramref name="target"/>.</summary>
    private string AddLink(string from, string to, string target)
    {
        _links.Add((from, to, new(IPEndPoint.Parse(target).Port)));
        return $"{_links[^1].Proxy.Address}";
    }
}
