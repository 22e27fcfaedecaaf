using ActorQuorum.Core;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The state of the simulated network between one program (a simulated application process) and the nodes. Faults set its properties, and
/// the program's gRPC calls consult them. The state persists when the program restarts.
/// </summary>
internal sealed class ClientLink(Simulation simulation, SplitMix64 random)
{
    private static readonly TimeSpan s_maxLatency = TimeSpan.FromMilliseconds(1);

    private HashSet<string> _side = [];
    private bool _isIsolated;

    /// <summary>Until this time, all packets are dropped in both directions.</summary>
    public TimeSpan CutUntil { get; set; }

    /// <summary>Until this time, requests arrive, but all responses are dropped (a one-way partition).</summary>
    public TimeSpan InboundCutUntil { get; set; }

    public bool IsInboundCut => simulation.Now < InboundCutUntil;

    /// <summary>Until this time, reads and writes do not arrive, as with an overloaded proxy. Keep-alives and watches still work.</summary>
    public TimeSpan DropsRequestsUntil { get; set; }

    /// <summary>Until this time, reads and writes get no response, as with a slow leader. Keep-alives and watches still work.</summary>
    public TimeSpan DropsResponsesUntil { get; set; }

    public bool DropsRequests => simulation.Now < DropsRequestsUntil;

    public bool DropsResponses => simulation.Now < DropsResponsesUntil;

    /// <summary>The node to which the program last sent a message, or null.</summary>
    public SimulatedNode? LastNode { get; set; }

    /// <summary>Until this time, messages take up to <see cref="MaxSlowLatency"/>, and different calls overtake each other.</summary>
    public TimeSpan SlowUntil { get; set; }

    public TimeSpan MaxSlowLatency { get; set; } = TimeSpan.FromMilliseconds(800);

    /// <summary>
    /// Whether a partition resets open connections and rejects new ones. Otherwise it silently drops their packets, as a firewall does.
    /// </summary>
    public bool ResetsConnections { get; init; }

    public bool Reaches(SimulatedNode node) => Reaches(node.Name);

    /// <summary>Whether the program reaches the node or the other program with this name.</summary>
    public bool Reaches(string name) => simulation.Now >= CutUntil && !_isIsolated && (_side.Count == 0 || _side.Contains(name));

    public TimeSpan NextLatency() => random.Below(simulation.Now < SlowUntil ? MaxSlowLatency : s_maxLatency);

    /// <summary>
    /// Limits the link to the nodes on the same side of the partition as the program. If no side lists the program, it reaches all nodes.
    /// </summary>
    public void Partition(string program, string[][] sides) =>
        _side = [.. sides.Where(side => side.Contains(program)).SelectMany(side => side)];

    public void Isolate() => _isIsolated = true;

    public void Heal()
    {
        _side.Clear();
        _isIsolated = false;
    }
}
