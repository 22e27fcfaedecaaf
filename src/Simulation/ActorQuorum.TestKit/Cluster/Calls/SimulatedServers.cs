using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// Creates and caches the <see cref="SimulatedServer"/> (the gRPC server) of each node of a simulated cluster. A server is created when the
/// first client connects, and again after its node has restarted.
/// </summary>
internal sealed class SimulatedServers(SimulatedCluster cluster)
{
    // The constant is an arbitrary salt that gives the servers their own random stream.
    private readonly ProgramHost _host = new(cluster) { Random = new(cluster.Seed ^ 0x5E7E_7000) };
    private readonly Dictionary<SimulatedNode, SimulatedServer> _servers = [];

    public SplitMix64 Random => _host.Random;

    /// <summary>
    /// Whether the test uses authentication. A starting server then scans its log for changes to users, as a real server does.
    /// </summary>
    public bool HasUsers { get; set; }

    /// <summary>Returns the server of a node, which must be running.</summary>
    public SimulatedServer GetServer(SimulatedNode node)
    {
        if (_servers.TryGetValue(node, out var server) && !server.Process.IsStopped) return server;
        return _servers[node] = new(_host, node);
    }
}
