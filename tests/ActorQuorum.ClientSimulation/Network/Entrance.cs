using ActorQuorum.ClientSimulation.Servers;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.ClientSimulation.Network;

internal enum EntranceKind
{
    /// <summary>The clients know the address of each node.</summary>
    Direct,

    /// <summary>One address. Each connection goes to a ready node and stays there, as with a Kubernetes Service.</summary>
    Balancer,

    /// <summary>One name with all addresses. Each connection takes the next one, whether its node is ready or not.</summary>
    Name,

    /// <summary>One address. Each call goes to a ready node. The proxy answers pings, cuts quiet streams, and can return 503.</summary>
    Proxy,
}

/// <summary>Decides which server a client reaches at an address.</summary>
internal sealed class Entrance(SimulatedCluster cluster, EntranceKind kind) : IDisposable
{
    private static readonly TimeSpan s_healthPeriod = TimeSpan.FromSeconds(2);

    private readonly ProgramHost _host = new(cluster);
    private readonly Dictionary<SimulatedNode, SimulatedServer> _servers = [];
    private SimulatedNode[] _ready = [];

    public SimulatedCluster Cluster => cluster;

    public EntranceKind Kind => kind;

    public string[] Addresses => kind == EntranceKind.Direct ? [.. cluster.Nodes.Select(node => $"{node.Name}:1")] : ["quorum:1"];

    /// <summary>Until this time, the address refuses new connections, and a proxy returns 503.</summary>
    public TimeSpan ClosedUntil { get; set; }

    /// <summary>The client whose packets are dropped, or null.</summary>
    public string? CutClient { get; set; }

    /// <summary>Finds the ready nodes, now and after each period.</summary>
    public void CheckHealth()
    {
        _ready = [.. cluster.Nodes.Where(IsReady)];
        cluster.Simulation.After(s_healthPeriod, CheckHealth);
    }

    /// <summary>Returns null if the connection is refused.</summary>
    public SimulatedServer? Dial(string address, int number)
    {
        var node = kind switch
        {
            EntranceKind.Direct => cluster[address.Split(':')[0]],
            EntranceKind.Name => cluster.Nodes[number % cluster.Nodes.Count],
            _ => _ready.ElementAtOrDefault(cluster.Random.Next(_ready.Length)),
        };
        if (node is not { IsRunning: true } || cluster.Now < ClosedUntil) return null;
        if (_servers.TryGetValue(node, out var server) && !server.Process.IsStopped) return server;
        server?.Dispose();
        return _servers[node] = new(_host, node);
    }

    public void Dispose()
    {
        foreach (var server in _servers.Values) server.Dispose();
    }

    private bool IsReady(SimulatedNode node) =>
        node.IsRunning && node.Process!.PausedUntil <= cluster.Now && !node.Actors!.View.Core.Leader.IsNone;
}
