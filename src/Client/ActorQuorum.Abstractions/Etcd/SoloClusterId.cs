namespace ActorQuorum.Etcd;

/// <summary>
/// Creates and recognizes the ID of a single-member cluster that the <c>aq solo</c> command has split off from a cluster that still has a
/// quorum or has removed the member. Such an ID ends in a fixed 24-bit suffix.
/// </summary>
/// <remarks>
/// The distinction matters because the original cluster keeps running after such a split, whereas a restore, <c>aq recover</c>, or <c>aq
/// solo</c> without a quorum replaces the original cluster. The marker is part of the ID because every response of every release carries
/// the ID.
/// </remarks>
internal static class SoloClusterId
{
    private const ulong Mask = 0xFF_FFFF;
    private const ulong Suffix = 0x00_5010;

    public static ulong From(ulong random) => (random & ~Mask) | Suffix;

    public static bool Matches(ulong clusterId) => (clusterId & Mask) == Suffix;
}
