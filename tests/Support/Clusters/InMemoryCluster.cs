using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Support;

/// <summary>Nodes of one cluster in this process, without disks or sockets.</summary>
internal sealed class InMemoryCluster : IAsyncDisposable
{
    private readonly MemberContact[] _members;
    private readonly Dictionary<string, QuorumNode> _nodes = [];

    public InMemoryCluster(int count) =>
        _members = [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", $"n{i}:1", $"n{i}:2"))];

    public TestNetwork Network { get; } = new();

    /// <summary>A longer timeout keeps the leader stable on a busy machine, but delays the first election.</summary>
    public TimeSpan ElectionTimeout { get; init; } = new ElectionOptions().Timeout;

    public IEnumerable<QuorumNode> Nodes => _nodes.Values;

    public QuorumNode this[string name] => _nodes[name];

    public static async Task<InMemoryCluster> StartAsync(
        int count, Action<QuorumBuilder>? configure = null, TimeSpan? electionTimeout = null)
    {
        var cluster = new InMemoryCluster(count) { ElectionTimeout = electionTimeout ?? new ElectionOptions().Timeout };
        foreach (var member in cluster._members) await cluster.StartAsync(member.Name, configure);
        return cluster;
    }

    public NodeOptions Options(string name) => new()
    {
        Name = name, ClusterName = "own", Members = _members, Storage = StorageKind.Memory, DataDirectory = "",
        Limits = new() { RequestTimeout = TimeSpan.FromSeconds(30) },
        Akka = Network.Settings, Election = new() { Timeout = ElectionTimeout },
    };

    public async Task<QuorumNode> StartAsync(
        string name, Action<QuorumBuilder>? configure = null, Func<NodeOptions, NodeOptions>? change = null, ILoggerFactory? loggers = null)
    {
        var options = Options(name);
        return _nodes[name] = await QuorumNode.StartAsync(change?.Invoke(options) ?? options, configure, loggers);
    }

    /// <summary>Starts a node that was attached to the cluster, using the member list that the cluster returned.</summary>
    public Task<QuorumNode> JoinAsync(string name, QuorumNode existingNode, IReadOnlyList<MemberInfo> members)
    {
        var options = Options("n1") with { Name = name, Members = [new($"{name}", $"{name}:1", $"{name}:2")] };
        return StartAsync(name, change: _ => options with { Join = ClusterJoin.Find(options, existingNode.Status.ClusterId, members) });
    }

    /// <summary>Waits until the given nodes (all nodes by default) agree on a leader, and returns it.</summary>
    public Task<QuorumNode> LeaderAsync(params IEnumerable<QuorumNode> nodes) => Leadership.LeaderAsync(nodes.Any() ? nodes : Nodes);

    /// <summary>Breaks the connection from one node to another, and waits until the sender has noticed.</summary>
    public async Task CutAsync(QuorumNode from, QuorumNode to)
    {
        Network.Cut(from, to);
        await Eventually.ShouldBeAsync(
            async () => (await Retry.WhileAsync(() => from.InspectAsync(), QuorumError.TimedOut))
                .Peers.All(peer => peer.Id != to.Status.Self.Id || !peer.IsConnected),
            "the sender detects the broken connection");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
    }
}
