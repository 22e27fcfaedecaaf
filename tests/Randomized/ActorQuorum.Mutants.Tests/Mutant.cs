using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>A text replacement in a source file.</summary>
/// <param name="File">The path in the repository.</param>
/// <param name="Original">The original text. The file must contain it exactly once, ignoring whitespace between tokens.</param>
/// <param name="Replacement">The new text.</param>
internal sealed partial record Edit(string File, string Original, string Replacement)
{
    /// <summary>Returns the edited text. Throws if the original text does not occur exactly once.</summary>
    public string ApplyTo(string text)
    {
        var tokens = Token().Matches(Original)
            .Select(token => token.Groups["word"].Success ? $@"\b{token.Value}\b" : Regex.Escape(token.Value));
        var matches = Regex.Matches(text, string.Join(@"\s*", tokens));
        matches.Count.ShouldBe(1, $"{File} contains this text {matches.Count} times instead of once; update the edit:\n{Original}");
        var match = matches[0];
        return text.Remove(match.Index, match.Length).Insert(match.Index, Replacement);
    }

    [GeneratedRegex(@"(?<word>\w+)|\S")]
    private static partial Regex Token();
}

/// <summary>A known bug and the edits that introduce it. All edits must be in the same project.</summary>
internal sealed record Mutant(string Name, params ImmutableArray<Edit> Edits)
{
    /// <summary>The seed at which the search for the bug starts.</summary>
    public ulong FirstSeed { get; init; } = 1;

    public int Nodes { get; init; } = 5;

    /// <summary>Whether to simulate the broadcast election instead of Raft.</summary>
    public bool UsesConstantElection { get; init; }

    /// <summary>Whether to run the scenario with small disks and the largest permitted store.</summary>
    public bool FillsStore { get; init; }

    /// <summary>Whether to run the load that each seed draws, on small disks. The other options then have no effect.</summary>
    public bool UnderPressure { get; init; }

    /// <summary>Whether to run a cluster with a sick minority. The other options then have no effect.</summary>
    public bool HasSickMembers { get; init; }

    /// <summary>Whether to run a journal that grows to several clusters. Only the faults and their time apply then.</summary>
    public bool HasSeveralClusters { get; init; }

    /// <summary>Whether to run a journal with a careless operator. Only the time applies then.</summary>
    public bool HasOperator { get; init; }

    /// <summary>Whether members are added and removed during the simulation.</summary>
    public bool Changes { get; init; }

    /// <summary>Whether nodes take snapshots during the simulation.</summary>
    public bool Snapshots { get; init; }

    /// <summary>Whether clients use leases during the simulation.</summary>
    public bool Leases { get; init; }

    /// <summary>Whether the nodes are upgraded during the simulation.</summary>
    public bool Upgrades { get; init; }

    public bool Compacts { get; init; }

    /// <summary>Whether the limits are so small that values move to files, and entries are read back from the log.</summary>
    public bool ValueFiles { get; init; }

    /// <summary>The names of further internal options of the simulation that are turned on.</summary>
    public ImmutableArray<string> Options { get; init; } = [];

    /// <summary>The names of the faults to inject. If empty, all faults are enabled.</summary>
    public ImmutableArray<string> Faults { get; init; } = [];

    /// <summary>How long faults are injected, in virtual seconds.</summary>
    public double Seconds { get; init; } = 30;

    /// <summary>A low rate lets write sessions become idle. If null, the simulation's default applies.</summary>
    public int? OperationsPerSecond { get; init; }

    public string Project => Repository.FindProjectOf(Edits[0].File);

    public override string ToString() => Name;
}
