namespace ActorQuorum.TestKit.Invariants;

/// <summary>
/// Coverage counters of a simulation run for values and log entries that are stored on disk instead of in memory. Tests assert on them to
/// verify that these situations actually occurred.
/// </summary>
internal sealed record ValueCounts
{
    /// <summary>Checked snapshots that refer to value files instead of containing the values.</summary>
    public long SnapshotsWithReferences { get; set; }

    /// <summary>The snapshots in <see cref="SnapshotsWithReferences"/> that also refer to index files.</summary>
    public long FileLists { get; set; }

    /// <summary>Snapshot transfers for which the sender had to inline the values that its snapshot refers to.</summary>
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
    public long CorruptedFiles { get; set; }

    /// <summary>Corrupt values that were repaired.</summary>
    public long Repaired { get; set; }

    /// <summary>Snapshots that a node accepted because a corrupt value kept it from applying its log.</summary>
    public long SnapshotsForBlockedNodes { get; set; }
}
