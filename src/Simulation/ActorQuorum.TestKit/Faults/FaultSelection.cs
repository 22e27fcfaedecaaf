using System.Collections.Immutable;
using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Chooses the kinds of fault that a <see cref="SimulationRun"/> may use. It removes combinations that no cluster could survive, and faults
/// that would have no effect with the run's settings.
/// </summary>
internal static class FaultSelection
{
    private const int SeedsPerBitFlips = 3;

    /// <summary>Returns the allowed faults.</summary>
    /// <remarks>
    /// <list type="bullet">
    /// <item>Bit flips in memory are not combined with membership changes, because a corrupt leader could pass its state to new members,
    /// which would then outvote the intact ones.</item>
    /// <item>Bit flips are not combined with faults that split off a single-node cluster, because that node has no peers to compare its
    /// state with.</item>
    /// <item>Restoring a stale copy is not combined with membership changes, because a re-added member is trusted with whatever data
    /// directory it has.</item>
    /// <item>Corrupt values and lost files are not combined with membership changes, because the members with the intact copies could be
    /// removed.</item>
    /// </list>
    /// </remarks>
    public static ImmutableArray<FaultKind> GetAllowed(SimulationOptions options, bool hasValueFiles)
    {
        var faults = hasValueFiles ? options.Faults : options.Faults.RemoveAll(NeedsValueFiles);
        if (options.Changes)
            return faults.RemoveAll(kind =>
                kind is FaultKind.FlipBit or FaultKind.OldCopy or FaultKind.DamageValues or FaultKind.LoseFiles);
        if (!faults.Contains(FaultKind.FlipBit) || !faults.Any(LeavesCluster)) return faults;

        // The two groups exclude each other, so one seed in three keeps the bit flips. The constant is an arbitrary salt.
        var flipsBits = new SplitMix64(options.Seed ^ 0xF11B_B175).Below(SeedsPerBitFlips) == 0;
        return flipsBits ? faults.RemoveAll(LeavesCluster) : faults.Remove(FaultKind.FlipBit);
    }

    private static bool NeedsValueFiles(FaultKind fault) => fault is FaultKind.DamageValues or FaultKind.InterruptedReclaim;

    private static bool LeavesCluster(FaultKind fault) => fault is FaultKind.Solo or FaultKind.Restore;
}
