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
    /// <item><c>FlipBit</c> (corruption in memory) is not combined with membership changes (<c>options.Changes</c>), because a corrupt
    /// leader could pass its state to new members, which would then outvote the intact ones.</item>
    /// <item><c>FlipBit</c> is not combined with <c>Solo</c> and <c>Restore</c>, which split off a single-node cluster, because that node
    /// has no peers to compare its state with.</item>
    /// <item><c>OldCopy</c> (a restart from a stale copy of the data directory) is not combined with membership changes, because the
    /// cluster accepts whatever directory a re-added member has, and so could not detect the stale copy.</item>
    /// <item><c>DamageValues</c> and <c>LoseFiles</c> are not combined with membership changes, because the members with the intact copies
    /// could be removed.</item>
    /// </list>
    /// </remarks>
    public static ImmutableArray<FaultKind> GetAllowed(SimulationOptions options, bool hasValueFiles)
    {
        var faults = hasValueFiles ? options.Faults : options.Faults.RemoveAll(NeedsValueFiles);
        if (options.Changes)
            return faults.RemoveAll(kind =>
                kind is FaultKind.FlipBit or FaultKind.OldCopy or FaultKind.DamageValues or FaultKind.LoseFiles);
        if (!faults.Contains(FaultKind.FlipBit) || !faults.Any(LeavesCluster)) return faults;

        // FlipBit and the faults that split off a node exclude each other, so one seed in three keeps FlipBit. The XOR constant is an
        // arbitrary salt.
        var flipsBits = new SplitMix64(options.Seed ^ 0xF11B_B175).OneIn(SeedsPerBitFlips);
        return flipsBits ? faults.RemoveAll(LeavesCluster) : faults.Remove(FaultKind.FlipBit);
    }

    private static bool NeedsValueFiles(FaultKind fault) => fault is FaultKind.DamageValues or FaultKind.InterruptedReclaim;

    private static bool LeavesCluster(FaultKind fault) => fault is FaultKind.Solo or FaultKind.Restore;
}
