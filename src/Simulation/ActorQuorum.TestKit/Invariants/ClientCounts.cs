namespace ActorQuorum.TestKit.Invariants;

/// <summary>
/// Coverage counters for the simulator's slow-read and idempotency-key workloads. Tests assert on them to verify that these rare situations
/// actually occurred.
/// </summary>
internal sealed record ClientCounts
{
    /// <summary>Retried writes that returned the result of the first attempt.</summary>
    public long DeduplicatedWrites { get; set; }

    /// <summary>Requests that waited for a disk read while holding a view (an immutable snapshot) of the store.</summary>
    public long SlowRequests { get; set; }

    /// <summary>Batches of changes whose values a watch read only after a delay.</summary>
    public long SlowEvents { get; set; }

    /// <summary>Range reads from an old view of the store that were compared with the log.</summary>
    public long OldRanges { get; set; }

    /// <summary>Hashes of an old view that were compared with its hash when it was current.</summary>
    public long OldHashes { get; set; }

    /// <summary>Readers that needed a value whose space had been reclaimed.</summary>
    public long FreedValues { get; set; }

    /// <summary>Backups that were compared with the log.</summary>
    public long Backups { get; set; }

    /// <summary>Backups that were still being read after a newer snapshot had replaced theirs.</summary>
    public long SupersededBackups { get; set; }
}
