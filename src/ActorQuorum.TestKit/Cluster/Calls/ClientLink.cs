using ActorQuorum.Core;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>The network between a program's machine and the nodes. A restart of the program does not change it.</summary>
internal sealed class ClientLink(Simulation simulation, SplitMix64 random)
{
    private static readonly TimeSpan s_maxLatency = TimeSpan.FromMilliseconds(1);

    private HashSet<string> _side = [];
    private bool _isIsolated;

    /// <summary>Until this time, no packet passes.</summary>
    public TimeSpan CutUntil { get; set; }

    /// <summary>Until this time, requests arrive, but no answer does.</summary>
    public TimeSpan DeafUntil { get; set; }

    public bool IsDeaf => simulation.Now < DeafUntil;

    /// <summary>Until this time, reads and writes do not arrive, as with an overloaded proxy. Keep-alives and watches still work.</summary>
    public TimeSpan DropsRequestsUntil { get; set; }

    /// <summary>Until this time, reads and writes get no response, as with a slow leader. Keep-alives and watches still work.</summary>
    public TimeSpan DropsResponsesUntil { get; set; }

    public bool DropsRequests => simulation.Now < DropsRequestsUntil;

    public bool DropsResponses => simulation.Now < DropsResponsesUntil;

    /// <summary>The node that got the latest message, or null.</summary>
    public SimulatedNode? LastNode { get; set; }

    /// <summary>Until this time, messages take up to <see cref="MaxSlowLatency"/>, and different calls overtake each other.</summary>
    public TimeSpan SlowUntil { get; set; }

    public TimeSpan MaxSlowLatency { get; set; } = TimeSpan.FromMilliseconds(800);

    /// <summary>Whether a cut resets and refuses connections. Otherwise it drops their packets, as a firewall does.</summary>
    public bool ResetsConnections { get; init; }

    public bool Reaches(SimulatedNode node) =>
        simulation.Now >= CutUntil && !_isIsolated && (_side.Count == 0 || _side.Contains(node.Name));

    public TimeSpan NextLatency() => random.Between(TimeSpan.Zero, simulation.Now < SlowUntil ? MaxSlowLatency : s_maxLatency);

    /// <summary>Limits the link to the nodes on the sides that list the program. If none does, it reaches all.</summary>
    public void Partition(string program, string[][] sides) =>
        _side = [.. sides.Where(side => side.Contains(program)).SelectMany(side => side)];

    public void Isolate() => _isIsolated = true;

    public void Heal()
    {
        _side.Clear();
        _isIsolated = false;
    }
}
