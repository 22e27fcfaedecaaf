namespace ActorQuorum.Durability.Values;

/// <summary>The limits of a <see cref="ValueStore"/>.</summary>
internal sealed record ValueStoreOptions
{
    /// <summary>Values up to this size stay in memory. A reference to a smaller one would save next to nothing.</summary>
    public int InlineBytes { get; init; } = 64;

    /// <summary>New values are written when they have reached this total size, or for a snapshot.</summary>
    public int BatchBytes { get; init; } = 256 << 10;

    /// <summary>The size at which a small store starts a new file.</summary>
    public long FileBytes { get; init; } = 64L << 20;

    public long CacheBytes { get; init; }

    /// <summary>Values are not written if less than this would remain free on the disk.</summary>
    public long ReserveBytes { get; init; }
}
