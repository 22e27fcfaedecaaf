namespace ActorQuorum.TestKit.Invariants;

/// <summary>
/// Counts the events in a simulation run, so that tests can verify that cases such as log truncation were actually exercised.
/// </summary>
public record CoverageCounts
{
    /// <summary>How often a node became leader.</summary>
    public long Elections { get; set; }

    /// <summary>Elections that were won during joint consensus.</summary>
    public long JointElections { get; set; }

    /// <summary>How often a leader stepped down.</summary>
    public long StepDowns { get; set; }

    /// <summary>How often a log lost conflicting entries.</summary>
    public long Truncations { get; set; }

    /// <summary>The number of committed entries, summed over all nodes.</summary>
    public long Commits { get; set; }

    /// <summary>The number of times that a node crashed with unflushed entries.</summary>
    public long CrashesMidWrite { get; set; }

    /// <summary>Faults that were injected.</summary>
    public long Faults { get; set; }

    /// <summary>Partitions that ended.</summary>
    public long PartitionsHealed { get; set; }

    /// <summary>Graceful shutdowns.</summary>
    public long CleanStops { get; set; }

    /// <summary>Disks that were erased.</summary>
    public long Wipes { get; set; }

    /// <summary>The number of times that a node failed to start because it detected corrupt data.</summary>
    public long DamageRefused { get; set; }

    /// <summary>The number of times that a node detected corruption in its state and replaced the state.</summary>
    public long Repairs { get; set; }

    /// <summary>Bits that were flipped in a node's memory.</summary>
    public long FlippedBits { get; set; }

    /// <summary>Snapshots that were taken.</summary>
    public long Snapshots { get; set; }

    /// <summary>Snapshots that were received and installed.</summary>
    public long Installs { get; set; }

    /// <summary>The number of connections lost while a snapshot was being sent.</summary>
    public long SnapshotsCut { get; set; }

    /// <summary>Snapshot chunks that were corrupted in transit.</summary>
    public long ChunksDamaged { get; set; }

    /// <summary>The number of snapshot chunks that the sender misread. Only the hash of the whole snapshot detects them.</summary>
    public long ChunksMisread { get; set; }

    /// <summary>How often a node became a single-node cluster.</summary>
    public long Solos { get; set; }

    /// <summary>The number of client operations served by nodes that had become single-node clusters.</summary>
    public long AnsweredAlone { get; set; }

    /// <summary>The number of data directories that were reset, including those of nodes that had become single-node clusters.</summary>
    public long Resets { get; set; }

    /// <summary>The number of configurations that a leader appended.</summary>
    public long Changes { get; set; }

    /// <summary>The number of committed joint configurations, one for each change to the set of voters.</summary>
    public long JointChanges { get; set; }

    /// <summary>The number of nodes that joined with an empty disk.</summary>
    public long Joins { get; set; }

    /// <summary>The number of times that a newer or an older release was installed on a node.</summary>
    internal long Installations { get; set; }

    /// <summary>The number of times that a node stopped, or did not start, because its release was too old.</summary>
    internal long ReleasesTooOld { get; set; }

    /// <summary>The number of client operations that were rejected because they need a higher feature level (cluster version).</summary>
    internal long UpgradesNeeded { get; set; }

    /// <summary>The number of committed entries that are duplicates of an earlier write.</summary>
    internal long DuplicateWrites { get; set; }

    /// <summary>The number of restarts from an older copy of a data directory.</summary>
    internal long OldCopies { get; set; }

    /// <summary>The number of those copies that were made when the node was the only voter.</summary>
    internal long FormerSoleVoters { get; set; }

    /// <summary>The number of times that a minimal quorum served while other nodes were stopped or cut off.</summary>
    internal long MinimalQuorums { get; set; }

    /// <summary>The number of membership changes that left a single voter.</summary>
    internal long ShrinksToOneVoter { get; set; }

    /// <summary>The number of membership changes that added voters to a single voter.</summary>
    internal long GrowthsFromOneVoter { get; set; }

    /// <summary>The number of times that a node waited for its disk long enough to report it.</summary>
    internal long HungDisks { get; set; }

    /// <summary>The number of backups that were restored.</summary>
    internal long Restores { get; set; }

    /// <summary>The number of snapshots that arrived although the follower did not need them.</summary>
    internal long UnneededSnapshots { get; set; }

    /// <summary>The number of times that a disk acknowledged entries after they had been replaced.</summary>
    internal long LateAcknowledgements { get; set; }

    /// <summary>
    /// The number of lease commands (expiries and TTL checkpoints) that a leader created in one term, but that reached its Raft core only
    /// in a later term.
    /// </summary>
    internal long StaleLeaseDecisions { get; set; }

    internal ValueCounts Values { get; } = new();

    /// <summary>Client operations that received a response.</summary>
    public long Answered { get; set; }

    /// <summary>The number of client operations served by nodes that joined later.</summary>
    public long AnsweredByNewcomers { get; set; }

    /// <summary>The number of client operations with an unknown outcome.</summary>
    public long Unknown { get; set; }

    /// <summary>Leases that were granted.</summary>
    public long LeasesGranted { get; set; }

    /// <summary>Lease renewals.</summary>
    public long KeepAlives { get; set; }

    /// <summary>Leases that were not renewed in time.</summary>
    public long LeasesExpired { get; set; }

    /// <summary>How often a client acquired a lock.</summary>
    public long LocksTaken { get; set; }

    /// <summary>Watches that were started.</summary>
    public long Watches { get; set; }

    /// <summary>Changes that watches received.</summary>
    public long Watched { get; set; }

    /// <summary>The number of watches that were cancelled by a compaction.</summary>
    public long WatchesCompacted { get; set; }

    /// <summary>Adds the counts of another run.</summary>
    public void Add(CoverageCounts other)
    {
        ArgumentNullException.ThrowIfNull(other);
        Counters.Add(this, other);
        Counters.Add(Values, other.Values);
    }

    /// <summary>
    /// Counts the elections, step-downs, truncations and commits between two states of a node's Raft core. <c>Generation</c> rises with
    /// each truncation of the log.
    /// </summary>
    internal void Changed(CoreView before, CoreView now)
    {
        if (now.Role == Role.Leader && before.Role != Role.Leader) Elections++;
        if (before.Role == Role.Leader && now.Role != Role.Leader) StepDowns++;
        if (now.Generation > before.Generation) Truncations += now.Generation - before.Generation;
        if (now.CommitIndex > before.CommitIndex) Commits += now.CommitIndex - before.CommitIndex;
    }
}
