using System.Collections.Immutable;
using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Faults;

/// <summary>Removes the faults that a run cannot survive, or that would have no effect on it.</summary>
internal static class FaultSelection
{
    private const int SeedsPerBitFlips = 3;

    /// <summary>
    /// Never combines bit flips with membership changes or solo nodes. A damaged leader could pass its state to new members,
    /// which would then outvote the intact members. A solo node has no peers to compare its state with.
    /// An old copy is excluded with membership changes, because a member that is added again is trusted with whatever directory it has.
    /// So are damaged values and lost files, because the members with the intact copies could be removed.
    /// </summary>
    public static ImmutableArray<FaultKind> GetAllowed(SimulationOptions options, bool hasValueFiles)
    {
        var faults = hasValueFiles ? options.Faults : options.Faults.RemoveAll(NeedsValueFiles);
        if (options.Changes)
            return faults.RemoveAll(kind =>
                kind is FaultKind.FlipBit or FaultKind.OldCopy or FaultKind.DamageValues or FaultKind.LoseFiles);
        if (!faults.Contains(FaultKind.FlipBit) || !faults.Any(LeavesCluster)) return faults;
        var flipsBits = new SplitMix64(options.Seed ^ 0xF11B_B175).Below(SeedsPerBitFlips) == 0;
        return flipsBits ? faults.RemoveAll(LeavesCluster) : faults.Remove(FaultKind.FlipBit);
    }

    private static bool NeedsValueFiles(FaultKind fault) => fault is FaultKind.DamageValues or FaultKind.InterruptedReclaim;

    private static bool LeavesCluster(FaultKind fault) => fault is FaultKind.Solo or FaultKind.Restore;
}
