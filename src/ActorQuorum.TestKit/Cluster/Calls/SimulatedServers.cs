using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>The servers of a cluster's nodes. Each process of a node gets its server when the first client connects.</summary>
internal sealed class SimulatedServers(SimulatedCluster cluster)
{
    private readonly ProgramHost _host = new(cluster) { Random = new(cluster.Seed ^ 0x5E7E_7000) };
    private readonly Dictionary<SimulatedNode, SimulatedServer> _servers = [];

    public SplitMix64 Random => _host.Random;

    /// <summary>Whether the logs can have changes of users. A server then searches its log for them, as a real one does.</summary>
    public bool HasUsers { get; set; }

    /// <summary>The node must be running.</summary>
    public SimulatedServer Of(SimulatedNode node)
    {
        if (_servers.TryGetValue(node, out var server) && !server.Process.IsStopped) return server;
        return _servers[node] = new(_host, node);
    }
}
