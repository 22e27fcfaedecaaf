using System.Collections.Immutable;
using ActorQuorum.Proofs;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// The options of <c>aq simulate</c> that, together with a seed, fully determine a simulated Raft run. The duration is in virtual time.
/// If <paramref name="Nodes"/> is null, the seed chooses the number of nodes.
/// </summary>
internal sealed record RunSettings(int? Nodes, TimeSpan Duration, string Faults)
{
    public const int MaxNodes = 15;

    private readonly ImmutableArray<FaultKind> _faults = FaultNames.Parse(Faults);

    public static RunSettings Default { get; } = new(null, TimeSpan.FromSeconds(30), "all");

    public SimulationOptions CreateOptions(ulong seed)
    {
        var options = FullWorkload.For(seed) with { Nodes = GetNodes(seed), Duration = Duration, Faults = _faults };

        // With all faults, only some seeds have membership changes or an upgrade, because some bugs appear only without them.
        if (Faults == "all") return options;
        var names = FaultNames.Split(Faults);
        return options with { Changes = names.Contains(FaultNames.Members), Upgrades = names.Contains(FaultNames.Upgrades) };
    }

    public string GetReplayCommand(ulong seed) =>
        $"aq simulate --seed {seed} --nodes {GetNodes(seed)} --duration {Duration.TotalSeconds} --faults {Faults}";

    /// <summary>Returns the URL fragment that replays a run. Settings with default values are omitted.</summary>
    public string GetReplayFragment(ulong seed)
    {
        var address = $"#/replay?seed={seed}";
        if (Nodes != Default.Nodes) address += $"&nodes={Nodes}";
        if (Duration != Default.Duration) address += $"&duration={Duration.TotalSeconds}";
        if (Faults != Default.Faults) address += $"&faults={Uri.EscapeDataString(Faults)}";
        return address;
    }

    private int GetNodes(ulong seed) => Nodes ?? FullWorkload.For(seed).Nodes;
}
