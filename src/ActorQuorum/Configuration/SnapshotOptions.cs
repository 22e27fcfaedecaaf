namespace ActorQuorum.Configuration;

/// <summary>When snapshots are taken, and how fast they are written and sent (<c>snapshot</c>).</summary>
public sealed record SnapshotOptions
{
    /// <summary>The number of entries after which a snapshot is taken (<c>snapshot.entries</c>).</summary>
    public int Entries { get; init; } = 100_000;

    /// <summary>The total size of entries after which a snapshot is taken (<c>snapshot.size</c>).</summary>
    public long SizeBytes { get; init; } = 256L << 20;

    /// <summary>
    /// How many entries covered by a snapshot stay in the log, for slightly lagging followers (<c>snapshot.trailing-entries</c>).
    /// </summary>
    public int TrailingEntries { get; init; } = 10_000;

    /// <summary>The maximum total size of the <see cref="TrailingEntries"/> (<c>snapshot.trailing-size</c>).</summary>
    public long TrailingSizeBytes { get; init; } = 64L << 20;

    /// <summary>
    /// How many entries covered by a snapshot stay in the log while a follower is receiving a snapshot or catching up afterwards
    /// (<c>snapshot.held-entries</c>).
    /// </summary>
    public int HeldEntries { get; init; } = 2_000_000;

    /// <summary>The maximum total size of the <see cref="HeldEntries"/> (<c>snapshot.held-size</c>).</summary>
    public long HeldSizeBytes { get; init; } = 1L << 30;

    /// <summary>The rate limit, in bytes per second, for writing snapshots and for sending them (<c>snapshot.rate</c>).</summary>
    public long RateBytes { get; init; } = 64L << 20;

    /// <summary>The number of snapshot bytes in one message (<c>snapshot.chunk-size</c>).</summary>
    public int ChunkSizeBytes { get; init; } = 64 << 10;

    /// <summary>
    /// For tests: skips the snapshot that normally follows a change to users, to simulate a crash before that snapshot was written.
    /// </summary>
    internal bool IgnoresUsers { get; init; }

    /// <summary>
    /// Caps the size limits relative to the store's quota, so that the log of a node without a disk cannot exhaust its memory.
    /// </summary>
    internal SnapshotOptions LimitToQuota(long quotaBytes) => this with
    {
        SizeBytes = Math.Min(SizeBytes, quotaBytes / 2),
        TrailingSizeBytes = Math.Min(TrailingSizeBytes, quotaBytes / 4),
        HeldSizeBytes = Math.Min(HeldSizeBytes, quotaBytes),
    };
}
