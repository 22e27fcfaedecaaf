using ActorQuorum.Configuration;
using ActorQuorum.Processors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Node;

/// <summary>Nodes of one cluster in this process, with data on disk and TCP connections over loopback.</summary>
internal sealed class DiskCluster(int count, int members = 0) : IAsyncDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorquorum-").FullName;
    private readonly MemberContact[] _members =
    [
        .. Enumerable.Range(1, Math.Max(count, members))
            .Select(i => new MemberContact($"n{i}", Loopback.FreeAddress(), Loopback.FreeAddress())),
    ];
    private readonly Dictionary<string, QuorumNode> _nodes = [];

    public IEnumerable<QuorumNode> Nodes => _nodes.Values;

    public QuorumNode this[string name] => _nodes[name];

    public static async Task<DiskCluster> StartAsync(int count)
    {
        var cluster = new DiskCluster(count);
        foreach (var member in cluster._members) await cluster.StartAsync(member.Name);
        return cluster;
    }

    public NodeOptions Options(string name) => new()
    {
        Name = name, ClusterName = "disk", Members = _members, DataDirectory = Path.Combine(_root, name),
        Limits = new() { RequestTimeout = TimeSpan.FromSeconds(30) },
    };

    public async Task<QuorumNode> StartAsync(
        string name, Action<QuorumBuilder>? configure = null, Func<NodeOptions, NodeOptions>? change = null, ILoggerFactory? loggers = null)
    {
        var options = Options(name);
        return _nodes[name] = await QuorumNode.StartAsync(
            change?.Invoke(options) ?? options,
            builder =>
            {
                builder.AddProcessor("note", Note);
                configure?.Invoke(builder);
            },
            loggers);
    }

    public async Task StopAsync(string name)
    {
        await _nodes[name].StopAsync().InTime();
        _nodes.Remove(name);
    }

    /// <summary>Waits until the given nodes (all nodes by default) agree on a leader, and returns it.</summary>
    public Task<QuorumNode> LeaderAsync(params IEnumerable<QuorumNode> nodes) => Leadership.LeaderAsync(nodes.Any() ? nodes : Nodes);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
        Directory.Delete(_root, recursive: true);
    }

    private static Bytes Note(ProcessorTransaction store, Bytes payload)
    {
        store.Put(payload, "noted");
        return payload;
    }
}
