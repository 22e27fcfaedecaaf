namespace ActorQuorum.TestKit.Invariants;

/// <summary>Counts the events that concern values and entries on the disk.</summary>
internal sealed record ValueCounts
{
    /// <summary>Snapshots with references that were checked.</summary>
    public long SnapshotsWithReferences { get; set; }

    /// <summary>Those of them that list index files.</summary>
    public long FileLists { get; set; }

    /// <summary>Transfers that began while the sender had a snapshot with references.</summary>
    public long ExpandedTransfers { get; set; }

    /// <summary>Entries that were read back from the disk for the state machine.</summary>
    public long EntriesReadToApply { get; set; }

    /// <summary>Entries that were read back from the disk for a follower.</summary>
    public long EntriesReadForFollowers { get; set; }

    /// <summary>Power losses that tore the unflushed end of a value file.</summary>
    public long TornFiles { get; set; }

    /// <summary>Nodes that stopped because a value file could not be flushed.</summary>
    public long FailedFlushes { get; set; }

    /// <summary>How often new values had to stay in memory because the disk was full.</summary>
    public long FullDisks { get; set; }

    /// <summary>Power losses that were aimed at a node while it reclaimed space.</summary>
    public long InterruptedReclaims { get; set; }

    /// <summary>Value files that were changed, truncated or deleted.</summary>
    public long DamagedFiles { get; set; }

    /// <summary>Damaged values that were replaced.</summary>
    public long Healed { get; set; }

    /// <summary>Snapshots that a node accepted because a damaged value kept it from applying its log.</summary>
    public long SnapshotsForBlockedNodes { get; set; }

    public void Add(ValueCounts other)
    {
        SnapshotsWithReferences += other.SnapshotsWithReferences;
        FileLists += other.FileLists;
        ExpandedTransfers += other.ExpandedTransfers;
        EntriesReadToApply += other.EntriesReadToApply;
        EntriesReadForFollowers += other.EntriesReadForFollowers;
        TornFiles += other.TornFiles;
        FailedFlushes += other.FailedFlushes;
        FullDisks += other.FullDisks;
        InterruptedReclaims += other.InterruptedReclaims;
        DamagedFiles += other.DamagedFiles;
        Healed += other.Healed;
        SnapshotsForBlockedNodes += other.SnapshotsForBlockedNodes;
    }
}
