using System.Collections.Concurrent;
using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Server;
using ActorQuorum.Server.Listening;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Browser.Tests;

/// <summary>Real nodes in this process, with their ports and data directories.</summary>
public sealed class WebCluster : IAsyncDisposable
{
    private readonly ScratchFolder _home = ScratchFolder.InTemp();
    private readonly ConcurrentDictionary<string, (QuorumNode Node, EtcdServer Server)> _running = [];
    private readonly MemberContact[] _members;
    private readonly TimeProvider _serverTime;

    private WebCluster(int count, TimeProvider serverTime)
    {
        _members = Loopback.CreateMembers(count);
        _serverTime = serverTime;
    }

    public IReadOnlyList<MemberContact> Members => _members;

    /// <summary>The running nodes, ordered by name.</summary>
    public IEnumerable<QuorumNode> Nodes => _running.OrderBy(node => node.Key, StringComparer.Ordinal).Select(node => node.Value.Node);

    /// <summary>Starts the nodes n1, n2 and so on, and waits until all follow the same leader.</summary>
    public static async Task<WebCluster> StartAsync(int count = 3, TimeProvider? serverTime = null)
    {
        var cluster = new WebCluster(count, serverTime ?? TimeProvider.System);
        await Task.WhenAll(cluster._members.Select(member => member.Name).Select(cluster.StartAsync));
        await cluster.LeaderAsync();
        return cluster;
    }

    /// <summary>Starts or restarts a node.</summary>
    public async Task StartAsync(string name)
    {
        var options = new NodeOptions
        {
            Name = name, ClusterName = "web", Members = _members, DataDirectory = _home.GetPath(name),

            // The browser keeps the processors busy, which would cause elections with the default timeout. A single node cannot
            // lose its leadership, so it need not wait that long for its first election.
            Election = new() { Timeout = TimeSpan.FromSeconds(_members.Length > 1 ? 1.5 : 0.5) },
        };
        var node = await QuorumNode.StartAsync(options);
        var server = await EtcdServer.StartAsync(
            node, ListenAddress.ForClients(name, GetClientAddress(name), listen: []), options.Limits, options.Metrics, options.Server,
            NullLoggerFactory.Instance, _serverTime, CancellationToken.None);
        _running[name] = (node, server);
    }

    /// <summary>Stops a node without a leadership transfer, as in a crash.</summary>
    public async Task StopAsync(string name)
    {
        _running.TryRemove(name, out var stopped);
        await stopped.Server.DisposeAsync();
        await stopped.Node.DisposeAsync();
    }

    /// <summary>Returns the leader's name, once all running nodes know it.</summary>
    public async Task<string> LeaderAsync()
    {
        await Eventually.ShouldBeAsync(
            () => Nodes.Select(node => node.Leader?.Name).Distinct().ToArray() is [{ } name] && _running.ContainsKey(name),
            "all nodes follow one leader");
        return Nodes.First().Leader!.Name;
    }

    public async Task<string> FollowerAsync()
    {
        var leader = await LeaderAsync();
        return _running.Keys.Order(StringComparer.Ordinal).First(name => name != leader);
    }

    public string GetPageUrl(string name, string route = "") => $"http://{GetClientAddress(name)}/#/{route}";

    /// <summary>Calls the JSON API of a node, and returns the status and the body.</summary>
    public async Task<(HttpStatusCode Status, string Body)> PostAsync(string name, string path, string json, string? token = null)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(GetPageUrl(name)) };
        if (token is not null) http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", token);
        using var response = await http.PostAsync(path, new StringContent(json));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Adds the user root with the password "secret", after the given calls of the Auth service.</summary>
    public async Task EnableAuthenticationAsync(params (string Path, string Json)[] calls)
    {
        (string, string)[] root =
        [
            ("user/add", """{"name":"root","password":"secret"}"""), ("user/grant", """{"user":"root","role":"root"}"""), ("enable", "{}"),
        ];
        foreach (var (path, json) in calls.Concat(root))
            (await PostAsync("n1", $"v3/auth/{path}", json)).Status.ShouldBe(HttpStatusCode.OK);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _running.Keys.ToArray()) await StopAsync(name);
        _home.Dispose();
    }

    private string GetClientAddress(string name) => _members.Single(member => member.Name == name).ClientAddress;
}
