namespace ActorQuorum.Remoting.Messages;

/// <summary>The constants of peer.proto. A node reads a range of versions, so that neighbouring releases understand each other.</summary>
internal static class PeerProtocol
{
    public const ulong NumberLimit = 1UL << 62;

    public const int SerializerId = 7101;

    /// <summary>The oldest version that this release reads, which is the one that the previous release sends.</summary>
    public const uint Oldest = 3;

    /// <summary>The version that this release sends, and the newest one that it reads.</summary>
    public const uint Newest = 3;
}
