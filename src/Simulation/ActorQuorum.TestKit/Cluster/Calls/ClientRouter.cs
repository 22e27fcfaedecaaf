using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>The kind of network infrastructure between simulated clients and the nodes.</summary>
internal enum ClientRouterKind
{
    /// <summary>The clients know the address of each node.</summary>
    Direct,

    /// <summary>
    /// A layer 4 load balancer with one address. Each connection goes to a ready node and stays there, as with a Kubernetes Service.
    /// </summary>
    Balancer,

    /// <summary>
    /// Round-robin DNS: one name resolves to all nodes. Each connection goes to the next node, whether or not that node is ready.
    /// </summary>
    Name,

    /// <summary>
    /// A layer 7 proxy with one address. Each call goes to a ready node. The proxy responds to pings itself, closes idle streams, and can
    /// return 503.
    /// </summary>
    Proxy,
}

/// <summary>
/// Simulates what lies between clients and the cluster (a load balancer, DNS, a proxy, or nothing), and decides which node a client reaches
/// when it connects to an address. It also creates the clients of simulated applications.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="kind">The network between the clients and the nodes.</param>
/// <param name="onlyNode">
/// If not null, the only node behind the address: a node outside the cluster, such as one restored from a backup.
/// </param>
internal sealed class ClientRouter(SimulatedCluster cluster, ClientRouterKind kind, SimulatedNode? onlyNode = null)
{
    private static readonly TimeSpan s_healthPeriod = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, string> _namesByAddress = kind == ClientRouterKind.Direct
        ? cluster.Nodes.ToDictionary(GetAddress, node => node.Name)
        : new() { ["quorum:2379"] = "" };

    private SimulatedNode[]? _ready;

    public SimulatedCluster Cluster => cluster;

    public ClientRouterKind Kind => kind;

    /// <summary>Until this time, new connections are rejected, and a proxy returns 503.</summary>
    public TimeSpan ClosedUntil { get; set; }

    /// <summary>New connections to a node with one of these names reach another cluster instead.</summary>
    public Dictionary<string, ForeignClusterNode> ForeignNodes { get; } = [];

    public QuorumClientOptions Options => new() { Endpoints = [.. _namesByAddress.Keys] };

    /// <summary>Creates the production client. Only its connections are simulated.</summary>
    /// <param name="link">The network of the client's machine.</param>
    /// <param name="process">Returns the client's process, which may be created after the client.</param>
    /// <param name="options">The client's options, or null to use <see cref="Options"/>.</param>
    /// <param name="decorate">An optional decorator for the client's gateway.</param>
    public QuorumClient Connect(
        ClientLink link, Func<SimulatedProcess> process, QuorumClientOptions? options = null,
        Func<IStoreGateway, IStoreGateway>? decorate = null) =>
        new(options ?? Options,
            (address, tokens, clusterHeader) => new SimulatedChannel(this, link, process, address, tokens, clusterHeader), decorate);

    /// <summary>
    /// Returns the node that a client's connection attempt with this sequence number reaches, or null if the connection is rejected.
    /// </summary>
    public SimulatedNode? Dial(string address, uint number)
    {
        if (cluster.Now < ClosedUntil) return null;
        var reached = onlyNode ?? kind switch
        {
            ClientRouterKind.Direct => cluster.Nodes.LastOrDefault(node => node.Name == _namesByAddress[address]),
            ClientRouterKind.Name => cluster.Nodes[(int)(number % cluster.Nodes.Count)],
            _ => ChooseReady(),
        };
        return reached is null ? null : Redirect(reached);
    }

    /// <summary>Returns the simulated gRPC server of a node, which must be running.</summary>
    public SimulatedServer GetServer(SimulatedNode node) =>
        (ForeignNodes.Values.FirstOrDefault(foreign => foreign.Node == node)?.Servers ?? cluster.Servers).GetServer(node);

    /// <summary>Returns a node's address. A host name is generated if the member's name is not a valid host name.</summary>
    private static string GetAddress(SimulatedNode node) =>
        node.Name.Length < 64 && char.IsAsciiLetterLower(node.Name[0]) && node.Name.All(IsInHostName)
            ? $"{node.Name}:2379"
            : FormattableString.Invariant($"member.{node.Number}.test:2379");

    private static bool IsInHostName(char next) => char.IsAsciiLetterLower(next) || char.IsAsciiDigit(next) || next == '-';

    /// <summary>
    /// Returns the node that really listens at a member's address: a foreign cluster's node, a node restored from a backup, or the member
    /// itself.
    /// </summary>
    private SimulatedNode Redirect(SimulatedNode node) => ForeignNodes.GetValueOrDefault(node.Name)?.Node ?? cluster.Successor ?? node;

    private SimulatedNode? ChooseReady()
    {
        if (_ready is null) CheckHealth();

        // Like many balancers, this one uses all nodes while none is ready.
        var nodes = _ready!.Length > 0 || kind == ClientRouterKind.Proxy ? _ready : [.. cluster.Nodes];
        return nodes.Length == 0 ? null : cluster.Servers.Random.Pick(nodes);
    }

    /// <summary>The load balancer's health check: finds the ready nodes, and schedules the next check.</summary>
    private void CheckHealth()
    {
        _ready = [.. cluster.Nodes.Where(node => IsReady(Redirect(node)))];
        cluster.Simulation.After(s_healthPeriod, CheckHealth);
    }

    private static bool IsReady(SimulatedNode node) =>
        node.IsRunning && !node.Process!.IsPaused && node.Actors!.View is { Core.Leader.IsNone: false, DrainReason: null };
}
