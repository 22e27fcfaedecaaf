using System.Collections.Immutable;
using System.Globalization;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.Cli.Simulations;

/// <summary>The options that determine a run together with its seed.</summary>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="Duration">How long faults occur, in virtual time.</param>
/// <param name="Faults">The names of the faults.</param>
internal sealed record RunSettings(int Nodes, TimeSpan Duration, string Faults)
{
    public const int MaxNodes = 15;

    private readonly (ImmutableArray<FaultKind> Allowed, Predicate<ulong> ChangesMembers) _faults = FaultNames.Parse(Faults);

    /// <summary>The settings if there are no options.</summary>
    public static RunSettings Default { get; } = new(5, TimeSpan.FromSeconds(30), "all");

    /// <summary>Returns the settings of a seed for the simulator.</summary>
    public SimulationOptions OptionsOf(ulong seed) => new()
    {
        Seed = seed,
        Nodes = Nodes,
        Duration = Duration,
        Faults = _faults.Allowed,
        Changes = _faults.ChangesMembers(seed),
        Compacts = true,
        CompactsItself = true,
        Snapshots = true,
        Leases = true,
    };

    /// <summary>Returns the command that repeats a run.</summary>
    public string CommandOf(ulong seed) =>
        string.Create(CultureInfo.InvariantCulture, $"aq simulate --seed {seed} --nodes {Nodes} --duration {Duration.TotalSeconds} --faults {Faults}");

    /// <summary>Returns the address of a run below that of the replay page. Options with their usual values are left out.</summary>
    public string AddressOf(ulong seed)
    {
        var address = string.Create(CultureInfo.InvariantCulture, $"#/replay?seed={seed}");
        if (Nodes != Default.Nodes) address += string.Create(CultureInfo.InvariantCulture, $"&nodes={Nodes}");
        if (Duration != Default.Duration) address += string.Create(CultureInfo.InvariantCulture, $"&duration={Duration.TotalSeconds}");
        if (Faults != Default.Faults) address += $"&faults={Uri.EscapeDataString(Faults)}";
        return address;
    }
}
