using ActorQuorum.Platform.Files;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>A node's storage keeps no more files open than it has reserved, because clients may have taken all other descriptors.</summary>
internal static class StorageKeepsItsDescriptors
{
    /// <summary>The limit of each simulated process.</summary>
    public const int Limit = 256;

    public static void Check(SimulatedNode node)
    {
        var account = node.Disk.Descriptors;
        var (open, reserved) = (account.Count(), account.MaxValueFiles + DescriptorAccount.StorageFiles);
        if (open <= reserved) return;
        throw new GuaranteeViolationException(
            nameof(StorageKeepsItsDescriptors), $"{node.Name} has {open} open files, but reserved {reserved}");
    }
}
