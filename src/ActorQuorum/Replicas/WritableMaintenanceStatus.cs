namespace ActorQuorum.Replicas;

/// <summary>The state that the MaintenanceActor publishes. Others read it through the <see cref="ReplicaView"/>.</summary>
internal sealed class WritableMaintenanceStatus
{
    /// <summary>The size of the value files at the last measurement.</summary>
    public long ValueFilesBytes { get; set; }

    /// <summary>
    /// The revision to which the store is compacted, if that very revision deleted many keys, and otherwise zero. Their space is freed only
    /// by compacting a later revision, which the leader does when space is short.
    /// </summary>
    public long CompactedLargeDelete { get; set; }

    /// <summary>
    /// Like <see cref="CompactedLargeDelete"/>, for a range delete whose tombstones do not fit on the disk. The leader then compacts a
    /// later revision even if the store is not at its limit.
    /// </summary>
    public long UnmergeableDelete { get; set; }

    /// <summary>Journal data that was deleted before this revision has been purged from the files.</summary>
    public long PurgedRevision { get; set; }

    /// <summary>Whether the key index is corrupt, and only a full snapshot can repair it.</summary>
    public bool NeedsFullSnapshot { get; set; }

    /// <summary>Whether snapshots or merges keep failing for lack of disk space.</summary>
    public bool IsBlocked { get; set; }

    /// <summary>Whether this follower rejects the leader's snapshots, or needs one after another.</summary>
    public bool AreSnapshotsFailing { get; set; }
}
