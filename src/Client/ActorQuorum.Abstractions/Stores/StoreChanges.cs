namespace ActorQuorum.Stores;

/// <summary>The changes of one revision in a watched range, or a snapshot of the whole range.</summary>
/// <param name="Revision">The revision. To resume the watch, start at the next revision.</param>
/// <param name="Changes">The changes, in key order. Each key appears at most once. Only a snapshot can be empty.</param>
public sealed record StoreChanges(long Revision, IReadOnlyList<StoreChange> Changes)
{
    /// <summary>
    /// Whether <see cref="Changes"/> has a put for every key that the range had at this revision. A snapshot replaces everything that was
    /// returned before, so any other key has been deleted. Only <see cref="QuorumStore.ListAndWatchAsync"/> returns snapshots.
    /// </summary>
    public bool IsSnapshot { get; init; }
}

/// <summary>A change to a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Entry">The key after the change, or null if it was deleted.</param>
/// <param name="Previous">The key before the change. Null in a snapshot, if it did not exist, or if that version was compacted.</param>
public sealed record StoreChange(Bytes Key, StoreEntry? Entry, StoreEntry? Previous)
{
    /// <summary>Whether the key was deleted.</summary>
    public bool IsDelete => Entry is null;
}
