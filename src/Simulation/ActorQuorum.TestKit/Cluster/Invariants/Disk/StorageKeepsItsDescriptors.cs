using ActorQuorum.Platform.Files;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node's storage never has more files open than its reserved share of file descriptors, because client connections
/// may use all the others.
/// </summary>
internal static class StorageKeepsItsDescriptors
{
    /// <summary>The file descriptor limit of each simulated process.</summary>
    public const int Limit = 256;

    public static void Check(SimulatedNode node)
    {
        var budget = node.Disk.Descriptors;
        var open = budget.Count();
        var reserved = budget.MaxValueFiles + FileDescriptorBudget.StorageFiles;
        if (open <= reserved) return;
        throw new GuaranteeViolationException(
            nameof(StorageKeepsItsDescriptors), $"{node.Name} has {open} open files, but reserved {reserved}");
    }
}
