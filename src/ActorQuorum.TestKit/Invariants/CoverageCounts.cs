namespace ActorQuorum.TestKit.Invariants;

/// <summary>Counts the events in a run, so that tests can verify that cases such as log truncation were actually exercised.</summary>
internal sealed record CoverageCounts
{
    /// <summary>How often a node became leader.</summary>
    public long Elections { get; set; }

    public long JointElections { get; set; }

    public long StepDowns { get; set; }

    public long Truncations { get; set; }

    /// <summary>The number of committed entries, summed over all nodes.</summary>
    public long Commits { get; set; }

    /// <summary>The number of times that a node crashed with unflushed entries.</summary>
    public long CrashesMidWrite { get; set; }

    public long Faults { get; set; }

    public long PartitionsHealed { get; set; }

    public long CleanStops { get; set; }

    public long Wipes { get; set; }

    /// <summary>The number of times that a node refused to start because its data was corrupted.</summary>
    public long DamageRefused { get; set; }

    /// <summary>The number of times that a node detected damage to its state and replaced the state.</summary>
    public long Repairs { get; set; }

    public long FlippedBits { get; set; }

    public long Snapshots { get; set; }

    public long Installs { get; set; }

    /// <summary>The number of connections lost while a snapshot was being sent.</summary>
    public long SnapshotsCut { get; set; }

    public long ChunksDamaged { get; set; }

    /// <summary>The number of snapshot chunks that the sender misread. Only the hash of the whole snapshot detects them.</summary>
    public long ChunksMisread { get; set; }

    public long Solos { get; set; }

    /// <summary>The number of client operations answered by solo nodes.</summary>
    public long AnsweredAlone { get; set; }

    /// <summary>The number of data directories that were reset, including those of solo nodes.</summary>
    public long Resets { get; set; }

    /// <summary>The number of configurations that a leader appended.</summary>
    public long Changes { get; set; }

    /// <summary>The number of committed joint configurations, one for each change to the set of voters.</summary>
    public long JointChanges { get; set; }

    /// <summary>The number of nodes that joined with an empty disk.</summary>
    public long Joins { get; set; }

    /// <summary>The number of times that a newer or an older release was installed on a node.</summary>
    public long Installations { get; set; }

    /// <summary>The number of times that a node stopped, or did not start, because its release was too old.</summary>
    public long TooOld { get; set; }

    /// <summary>The number of client operations that were refused because they need a higher feature level.</summary>
    public long UpgradesNeeded { get; set; }

    public long Answered { get; set; }

    /// <summary>The number of client operations answered by nodes that joined later.</summary>
    public long AnsweredByNewcomers { get; set; }

    /// <summary>The number of client operations with an unknown outcome.</summary>
    public long Unknown { get; set; }

    public long LeasesGranted { get; set; }

    public long KeepAlives { get; set; }

    public long LeasesExpired { get; set; }

    public long LocksTaken { get; set; }

    public long Watches { get; set; }

    public long Watched { get; set; }

    /// <summary>The number of watches that were cancelled by a compaction.</summary>
    public long WatchesCompacted { get; set; }

    public void Add(CoverageCounts other)
    {
        ArgumentNullException.ThrowIfNull(other);
        Elections += other.Elections;
        JointElections += other.JointElections;
        StepDowns += other.StepDowns;
        Truncations += other.Truncations;
        Commits += other.Commits;
        CrashesMidWrite += other.CrashesMidWrite;
        Faults += other.Faults;
        PartitionsHealed += other.PartitionsHealed;
        CleanStops += other.CleanStops;
        Wipes += other.Wipes;
        DamageRefused += other.DamageRefused;
        Repairs += other.Repairs;
        FlippedBits += other.FlippedBits;
        Snapshots += other.Snapshots;
        Installs += other.Installs;
        SnapshotsCut += other.SnapshotsCut;
        ChunksDamaged += other.ChunksDamaged;
        ChunksMisread += other.ChunksMisread;
        Solos += other.Solos;
        AnsweredAlone += other.AnsweredAlone;
        Resets += other.Resets;
        Changes += other.Changes;
        JointChanges += other.JointChanges;
        Joins += other.Joins;
        Installations += other.Installations;
        TooOld += other.TooOld;
        UpgradesNeeded += other.UpgradesNeeded;
        Answered += other.Answered;
        AnsweredByNewcomers += other.AnsweredByNewcomers;
        Unknown += other.Unknown;
        LeasesGranted += other.LeasesGranted;
        KeepAlives += other.KeepAlives;
        LeasesExpired += other.LeasesExpired;
        LocksTaken += other.LocksTaken;
        Watches += other.Watches;
        Watched += other.Watched;
        WatchesCompacted += other.WatchesCompacted;
    }

    internal void Changed(CoreView before, CoreView now)
    {
        if (now.Role == Role.Leader && before.Role != Role.Leader) Elections++;
        if (before.Role == Role.Leader && now.Role != Role.Leader) StepDowns++;
        if (now.Generation > before.Generation) Truncations += now.Generation - before.Generation;
        if (now.CommitIndex > before.CommitIndex) Commits += now.CommitIndex - before.CommitIndex;
    }
}
