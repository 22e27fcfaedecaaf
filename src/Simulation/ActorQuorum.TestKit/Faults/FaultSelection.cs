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
    /// Only <c>FlipBit</c> (corruption in memory) excludes other faults. Assumption: memory keeps what was written to it. The fault goes
    /// beyond that only where the intact members can outvote the corrupt one:
    /// <list type="bullet">
    /// <item>Not with membership changes, because a corrupt leader could pass its state to new members.</item>
    /// <item>Not with <c>Solo</c> and <c>Restore</c>, because the single node that they split off has no peers to compare with.</item>
    /// </list>
    /// </remarks>
    public static ImmutableArray<FaultKind> GetAllowed(SimulationOptions options, bool hasValueFiles)
    {
        var faults = hasValueFiles ? options.Faults : options.Faults.RemoveAll(NeedsValueFiles);
        if (options.Changes) return faults.Remove(FaultKind.FlipBit);
        if (!faults.Contains(FaultKind.FlipBit) || !faults.Any(LeavesCluster)) return faults;

        // FlipBit and the faults that split off a node exclude each other, so one seed in three keeps FlipBit. The XOR constant is an
        // arbitrary salt.
        var flipsBits = new SplitMix64(options.Seed ^ 0xF11B_B175).OneIn(SeedsPerBitFlips);
        return flipsBits ? faults.RemoveAll(LeavesCluster) : faults.Remove(FaultKind.FlipBit);
    }

    private static bool NeedsValueFiles(FaultKind fault) => fault is FaultKind.DamageValues or FaultKind.InterruptedReclaim;

    private static bool LeavesCluster(FaultKind fault) => fault is FaultKind.Solo or FaultKind.Restore;
}
