namespace ActorQuorum.Etcd;

/// <summary>
/// Marks the ID of a cluster that <c>solo</c> has split off from a cluster with a quorum. Its former peers are meant to continue, whereas
/// a restore, <c>recover</c> and a <c>solo</c> without a quorum replace them. The mark is part of the ID because every response carries the
/// ID, whichever release sends it.
/// </summary>
internal static class SoloClusterId
{
    private const ulong Mask = 0xFF_FFFF;
    private const ulong Suffix = 0x00_5010;

    public static ulong From(ulong random) => (random & ~Mask) | Suffix;

    public static bool Matches(ulong clusterId) => (clusterId & Mask) == Suffix;
}
