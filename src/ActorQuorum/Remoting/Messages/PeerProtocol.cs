using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The versions of peer.proto. A node reads a range of versions, and sends the oldest one that its cluster's feature level allows.
/// Neighbouring releases therefore understand each other until the level rises.
/// </summary>
internal static class PeerProtocol
{
    public const ulong NumberLimit = 1UL << 62;

    public const int SerializerId = 7101;

    /// <summary>The oldest version that this release reads. Version 1 did not use Akka.Remote.</summary>
    public const uint Oldest = 2;

    /// <summary>The newest version that this release reads.</summary>
    public static uint Newest => ForLevel(FeatureLevel.Current);

    /// <summary>
    /// Returns the protocol version that the members of a cluster send at a feature level. The version of a released level must never
    /// change.
    /// </summary>
    public static uint ForLevel(int level) => level switch
    {
        1 => 2,

        // Adds level entries, and snapshots that contain a level.
        >= 2 and <= 12 => 3,
        _ => throw new ArgumentOutOfRangeException(nameof(level), level, "This feature level has no protocol version."),
    };
}
