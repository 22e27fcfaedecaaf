namespace ActorQuorum.Stores;

/// <summary>A key with its value and revisions.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="CreateRevision">The revision at which the key was created.</param>
/// <param name="ModRevision">The revision of the latest put. Pass this value to <see cref="QuorumStore.CompareAndSetAsync"/>.</param>
/// <param name="Version">The number of puts since the key was created, starting at 1.</param>
public sealed record StoreEntry(Bytes Key, Bytes Value, long CreateRevision, long ModRevision, long Version)
{
    /// <summary>The ID of the lease that the key is attached to, or 0 for none.</summary>
    public long Lease { get; init; }
}

/// <summary>The result of reading a range.</summary>
/// <param name="Entries">The keys of the range in ascending order, or only the first ones if the read had a limit.</param>
/// <param name="Count">The number of keys in the whole range.</param>
/// <param name="Revision">The store's revision at the time of the read.</param>
public sealed record StorePage(IReadOnlyList<StoreEntry> Entries, long Count, long Revision)
{
    /// <summary>Whether the range has more keys than this page.</summary>
    public bool IsMore => Count > Entries.Count;
}

/// <summary>The result of a transaction.</summary>
/// <param name="IsCommitted">Whether all conditions were true, so that the writes took effect.</param>
/// <param name="Revision">The store's revision after the transaction.</param>
public sealed record StoreOutcome(bool IsCommitted, long Revision);
