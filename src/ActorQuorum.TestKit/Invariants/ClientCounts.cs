namespace ActorQuorum.TestKit.Invariants;

/// <summary>Counts what the slow readers and the writes with idempotency keys have reached.</summary>
internal sealed record ClientCounts
{
    /// <summary>Repeated writes that got the first result.</summary>
    public long RepeatedKeys { get; set; }

    /// <summary>Requests that waited for the disk with their view.</summary>
    public long SlowRequests { get; set; }

    /// <summary>Batches of changes that a watch held before it read their values.</summary>
    public long SlowEvents { get; set; }

    /// <summary>Ranges from an old view that were compared with the log.</summary>
    public long OldRanges { get; set; }

    /// <summary>Hashes of an old view that were compared with the hash at its start.</summary>
    public long OldHashes { get; set; }

    /// <summary>Readers that needed a value whose space had been reclaimed.</summary>
    public long FreedValues { get; set; }

    /// <summary>Backups that were compared with the log.</summary>
    public long Backups { get; set; }

    /// <summary>Backups that were still being read after a newer snapshot had replaced theirs.</summary>
    public long SupersededBackups { get; set; }
}
