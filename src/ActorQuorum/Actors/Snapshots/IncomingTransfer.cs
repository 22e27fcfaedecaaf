using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// The progress of one snapshot transfer from the leader to this node. <see cref="SnapshotReceiver"/> and its disk thread jobs update it.
/// </summary>
internal sealed class IncomingTransfer(MemberId from, SnapshotOffer offer, string path, TimeSpan now)
{
    public MemberId From { get; set; } = from;

    public SnapshotOffer Offer { get; set; } = offer;

    public string Path { get; } = path;

    public TransferFile? File { get; set; }

    /// <inheritdoc cref="TransferSpaceReclaimer.MayDiscard"/>
    public bool MayDiscard { get; set; }

    /// <summary>Whether files of the current state were deleted to free space for this transfer.</summary>
    public bool HasDiscarded { get; set; }

    public bool HasFreeSpace { get; set; }

    /// <summary>Whether the temporary files are open, so that chunks can be accepted.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Whether all bytes have arrived. The snapshot may not be verified or installed yet.</summary>
    public bool IsComplete { get; set; }

    /// <summary>The offset of the next expected chunk.</summary>
    public long NextOffset { get; set; }

    /// <summary>All bytes before this offset are in the file.</summary>
    public long WrittenBytes { get; set; }

    public long UnflushedBytes { get; set; }

    public TimeSpan LastHeard { get; set; } = now;

    public bool IsDiskFull { get; set; }

    /// <summary>A description of the corruption that verification has found, or null.</summary>
    public string? Corruption { get; set; }

    /// <summary>Why this node cannot use the snapshot although it is intact, or null.</summary>
    public string? RejectionReason { get; set; }

    /// <summary>The verified snapshot.</summary>
    public ReceivedSnapshot? Received { get; set; }
}
