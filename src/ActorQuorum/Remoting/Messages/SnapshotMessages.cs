namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// A message in the chunked transfer of a snapshot from the leader to a follower, which corresponds to Raft's InstallSnapshot.
/// </summary>
/// <param name="Transfer">A prefix of the snapshot's hash. It identifies the content, so an interrupted transfer can resume.</param>
internal abstract record SnapshotMessage(ulong Transfer) : PeerMessage;

/// <summary>Offers a snapshot to a follower that cannot catch up from the log. The response is <see cref="SnapshotProgress"/>.</summary>
/// <param name="Transfer">See <see cref="SnapshotMessage"/>.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Index">The last entry in the snapshot.</param>
/// <param name="EntryTerm">The term of that entry.</param>
/// <param name="SizeBytes">The size of the snapshot.</param>
internal sealed record SnapshotOffer(ulong Transfer, long Term, long Index, long EntryTerm, long SizeBytes) : SnapshotMessage(Transfer);

/// <summary>A piece of a snapshot. The CRC-32C covers the eight-byte offset followed by the data.</summary>
internal sealed record SnapshotChunk(ulong Transfer, long Offset, uint Crc, ReadOnlyMemory<byte> Bytes) : SnapshotMessage(Transfer);

/// <summary>The state of the follower in a snapshot transfer.</summary>
internal enum SnapshotReceipt
{
    /// <summary>The follower has the bytes before the offset and needs the rest.</summary>
    Wanted = 0,

    /// <summary>The follower has the whole snapshot, and all checksums match.</summary>
    Arrived = 1,

    /// <summary>Some bytes were corrupt. The leader must resend from the offset.</summary>
    Damaged = 2,

    Refused = 3,
}

/// <summary>Reports the receiver's progress to the sender of a snapshot.</summary>
/// <param name="Transfer">See <see cref="SnapshotMessage"/>.</param>
/// <param name="Offset">All bytes before this offset have arrived.</param>
/// <param name="Receipt">The state of the receiver.</param>
/// <param name="Detail">Why the snapshot was rejected or reported as corrupt, for logging. Otherwise null.</param>
internal sealed record SnapshotProgress(ulong Transfer, long Offset, SnapshotReceipt Receipt, string? Detail = null)
    : SnapshotMessage(Transfer);
