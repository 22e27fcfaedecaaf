using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// The progress of one snapshot transfer from this leader to a follower. <see cref="SnapshotSender"/> keeps one per follower.
/// </summary>
internal sealed class OutgoingTransfer(MemberId to, long term, SnapshotFile snapshot, IFile file, TimeSpan now)
{
    public MemberId To { get; } = to;

    public long Term { get; } = term;

    public SnapshotFile Snapshot { get; } = snapshot;

    public IFile File { get; } = file;

    public SendWindow Window { get; } = new();

    public long SizeBytes { get; set; }

    /// <summary>
    /// Whether the follower has yet to report which snapshot it already has, which is the base of an incremental transfer.
    /// </summary>
    public bool AwaitsBase { get; set; }

    public TimeSpan NextBaseRequest { get; set; }

    public ulong Id { get; set; }

    /// <summary>Whether <see cref="SizeBytes"/> and <see cref="Id"/> are known, so that the snapshot can be offered.</summary>
    public bool IsReady { get; set; }

    /// <summary>Whether the follower has replied to the offer with a start offset.</summary>
    public bool IsOfferAccepted { get; set; }

    public bool IsReading { get; set; }

    public long AcknowledgedOffset { get; set; }

    public long NextOffset { get; set; }

    public int CorruptionReports { get; set; }

    /// <summary>How many times the follower rejected the complete snapshot as corrupt.</summary>
    public int CorruptTransfers { get; set; }

    /// <summary>How many times the follower reported fewer bytes than it had already acknowledged.</summary>
    public int Losses { get; set; }

    public TimeSpan NextOffer { get; set; } = now;

    public TimeSpan LastHeard { get; set; } = now;

    /// <summary>The start of the retransmission timer, which restarts when the follower acknowledges bytes or an offer.</summary>
    public TimeSpan LastAdvance { get; set; } = now;

    /// <summary>When the follower last received new bytes or lost some.</summary>
    public TimeSpan LastProgress { get; set; } = now;
}
