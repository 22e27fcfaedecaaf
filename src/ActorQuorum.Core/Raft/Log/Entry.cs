namespace ActorQuorum.Core.Raft.Log;

/// <summary>The kind of a log entry. The numeric values are part of the disk and wire formats.</summary>
internal enum EntryKind
{
    /// <summary>The empty entry that a leader appends at the start of its term (Raft §8).</summary>
    Noop = 0,

    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>An encoded cluster configuration.</summary>
    Configuration = 2,

    /// <summary>
    /// Raises the cluster's feature level. It is not a command, because the initial level skips unknown commands instead of stopping.
    /// </summary>
    FeatureLevel = 3,
}

/// <summary>An entry in the replicated log (Raft §5.3). It is immutable, because the log, messages and storage share it.</summary>
/// <param name="Index">The position in the log. Positions start at 1 and have no gaps.</param>
/// <param name="Term">The term of the leader that appended the entry.</param>
/// <param name="Kind">The kind of the entry.</param>
/// <param name="Payload">The bytes of the command. They must never change.</param>
internal sealed record Entry(long Index, long Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The per-entry overhead that counts toward size limits, in addition to the payload.</summary>
    public const int OverheadBytes = 32;

    /// <summary>The size of a payload that was not loaded from the disk at startup. <see cref="Payload"/> is then empty.</summary>
    public int UnloadedBytes { get; init; }

    public int SizeBytes => OverheadBytes + Payload.Length + UnloadedBytes;
}
