using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Support;

/// <summary>Nodes of one cluster in this process. A subclass chooses their storage and their network.</summary>
internal abstract class InProcessCluster(string clusterName, MemberContact[] members) : IAsyncDisposable
{
    private readonly Dictionary<string, QuorumNode> _nodes = [];

    public IReadOnlyList<MemberContact> Members => members;

    public IEnumerable<QuorumNode> Nodes => _nodes.Values;

    protected virtual Action<QuorumBuilder>? ConfigureEach => null;

    public QuorumNode this[string name] => _nodes[name];

    public virtual NodeOptions Options(string name) => new()
    {
        Name = name, ClusterName = clusterName, Members = members, DataDirectory = "",
        Limits = new() { RequestTimeout = TimeSpan.FromSeconds(30) },
    };

    public async Task<QuorumNode> StartAsync(
        string name, Action<QuorumBuilder>? configure = null, Func<NodeOptions, NodeOptions>? change = null, ILoggerFactory? loggers = null)
    {
        var options = Options(name);
        return _nodes[name] = await QuorumNode.StartAsync(change?.Invoke(options) ?? options, ConfigureEach + configure, loggers);
    }

    public async Task StopAsync(string name)
    {
        await _nodes[name].StopAsync().InTime();
        _nodes.Remove(name);
    }

    /// <summary>Waits until the given nodes (all nodes by default) agree on a leader, and returns it.</summary>
    public Task<QuorumNode> LeaderAsync(params IEnumerable<QuorumNode> nodes) => Leadership.LeaderAsync(nodes.Any() ? nodes : Nodes);

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
    }
}
