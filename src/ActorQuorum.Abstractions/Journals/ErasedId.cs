namespace ActorQuorum;

/// <summary>The result of erasing a persistence id.</summary>
public sealed record ErasedId
{
    internal ErasedId()
    {
    }

    /// <summary>The number of events that this call has removed.</summary>
    public long Events { get; internal init; }

    /// <summary>The number of snapshots that this call has removed.</summary>
    public long Snapshots { get; internal init; }

    /// <summary>The names of the clusters that could have had the id.</summary>
    public IReadOnlyList<string> Clusters { get; internal init; } = [];

    /// <summary>When the id was gone from all of them. Their backups from before this time can still have it.</summary>
    public DateTimeOffset ErasedAt { get; internal init; }

    /// <summary>Whether the call has waited until the bytes had left the files of all members.</summary>
    public bool HasLeftFiles { get; internal init; }

    /// <summary>Says in words where the data can still be.</summary>
    public string Remains =>
        (HasLeftFiles ? "" : "The members' files keep the bytes until they are rewritten. ")
        + $"Backups, exports and mirrors of {string.Join(" and ", Clusters.Select(name => $"cluster '{name}'"))} "
        + FormattableString.Invariant($"from before {ErasedAt.UtcDateTime.AddSeconds(1):yyyy-MM-dd HH:mm:ss} UTC can still have the id. ")
        + "Delete them, or erase the id again after a restore.";
}
