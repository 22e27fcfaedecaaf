using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>The state of a snapshot that is sent to a follower.</summary>
internal sealed class OutgoingTransfer(MemberId to, long term, SnapshotFile snapshot, IFile file, TimeSpan now)
{
    public MemberId To { get; } = to;

    public long Term { get; } = term;

    public SnapshotFile Snapshot { get; } = snapshot;

    public IFile File { get; } = file;

    public SendWindow Window { get; } = new();

    public long SizeBytes { get; set; }

    /// <summary>Whether the follower has not named its snapshot yet.</summary>
    public bool AwaitsBase { get; set; }

    public TimeSpan NextQuestion { get; set; }

    public ulong Id { get; set; }

    public bool IsReady { get; set; }

    /// <summary>Whether the follower has replied to the offer with a start offset.</summary>
    public bool IsAnswered { get; set; }

    public bool IsReading { get; set; }

    public long Acknowledged { get; set; }

    public long Next { get; set; }

    public int DamageReports { get; set; }

    /// <summary>How many times the follower rejected the complete snapshot as damaged.</summary>
    public int DamagedTransfers { get; set; }

    /// <summary>How many times the follower reported fewer bytes than it had already acknowledged.</summary>
    public int Losses { get; set; }

    public TimeSpan NextOffer { get; set; } = now;

    public TimeSpan LastHeard { get; set; } = now;

    public TimeSpan LastAdvance { get; set; } = now;

    /// <summary>When the follower last received new bytes or lost some.</summary>
    public TimeSpan LastProgress { get; set; } = now;
}
