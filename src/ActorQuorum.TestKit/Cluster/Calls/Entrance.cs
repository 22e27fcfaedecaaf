using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Calls;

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

/// <summary>Decides which node a client reaches at an address.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="kind">The network between the clients and the nodes.</param>
/// <param name="only">The only node behind the address, if it is not one of the cluster's own. It may be solo or restored.</param>
internal sealed class Entrance(SimulatedCluster cluster, EntranceKind kind, SimulatedNode? only = null)
{
    private static readonly TimeSpan s_healthPeriod = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, string> _namesByAddress = kind == EntranceKind.Direct
        ? cluster.Nodes.ToDictionary(GetAddress, node => node.Name)
        : new() { ["quorum:2379"] = "" };

    private SimulatedNode[]? _ready;

    public SimulatedCluster Cluster => cluster;

    public EntranceKind Kind => kind;

    /// <summary>Until this time, the address refuses new connections, and a proxy returns 503.</summary>
    public TimeSpan ClosedUntil { get; set; }

    /// <summary>New connections to a node with one of these names reach another cluster instead.</summary>
    public Dictionary<string, Stranger> Strangers { get; } = [];

    public QuorumClientOptions Options => new() { Endpoints = [.. _namesByAddress.Keys] };

    /// <summary>Creates the production client. Only its connections are simulated.</summary>
    /// <param name="link">The network of the client's machine.</param>
    /// <param name="process">Returns the process of the client, which may begin later.</param>
    /// <param name="options">Null for <see cref="Options"/>.</param>
    /// <param name="decorate">Wraps the client's gateway, or is null.</param>
    public QuorumClient Connect(
        ClientLink link, Func<SimulatedProcess> process, QuorumClientOptions? options = null,
        Func<IStoreGateway, IStoreGateway>? decorate = null) =>
        new(options ?? Options, (address, tokens, marks) => new SimulatedChannel(this, link, process, address, tokens, marks), decorate);

    /// <summary>Returns the node for a client's connection with this number, or null if the address refuses it.</summary>
    public SimulatedNode? Dial(string address, uint number)
    {
        if (cluster.Now < ClosedUntil) return null;
        var reached = only ?? kind switch
        {
            EntranceKind.Direct => cluster.Nodes.LastOrDefault(node => node.Name == _namesByAddress[address]),
            EntranceKind.Name => cluster.Nodes[(int)(number % cluster.Nodes.Count)],
            _ => ChooseReady(),
        };
        return reached is null ? null : Redirect(reached);
    }

    /// <summary>The node must be running.</summary>
    public SimulatedServer GetServer(SimulatedNode node) =>
        (Strangers.Values.FirstOrDefault(stranger => stranger.Node == node)?.Servers ?? cluster.Servers).Of(node);

    /// <summary>A member's name need not be a valid name of a host.</summary>
    private static string GetAddress(SimulatedNode node) =>
        node.Name.Length < 64 && char.IsAsciiLetterLower(node.Name[0]) && node.Name.All(IsInHostName)
            ? $"{node.Name}:2379"
            : FormattableString.Invariant($"member.{node.Number}.test:2379");

    private static bool IsInHostName(char next) => char.IsAsciiLetterLower(next) || char.IsAsciiDigit(next) || next == '-';

    private SimulatedNode Redirect(SimulatedNode node) => Strangers.GetValueOrDefault(node.Name)?.Node ?? cluster.Successor ?? node;

    private SimulatedNode? ChooseReady()
    {
        if (_ready is null) CheckHealth();

        // Like many balancers, this one uses all nodes while none is ready.
        var nodes = _ready!.Length > 0 || kind == EntranceKind.Proxy ? _ready : [.. cluster.Nodes];
        return nodes.Length == 0 ? null : nodes[cluster.Servers.Random.Below(nodes.Length)];
    }

    /// <summary>Finds the ready nodes, now and after each period.</summary>
    private void CheckHealth()
    {
        _ready = [.. cluster.Nodes.Where(node => IsReady(Redirect(node)))];
        cluster.Simulation.After(s_healthPeriod, CheckHealth);
    }

    private bool IsReady(SimulatedNode node) =>
        node.IsRunning && node.Process!.PausedUntil <= cluster.Now && node.Actors!.View is { Core.Leader.IsNone: false, Withdrawal: null };
}
