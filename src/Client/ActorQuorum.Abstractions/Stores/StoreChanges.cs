namespace ActorQuorum.Stores;

/// <summary>The changes of one revision in a watched range.</summary>
/// <param name="Revision">The revision. To resume the watch, start at the next revision.</param>
/// <param name="Changes">One or more changes, in key order. Each key appears at most once.</param>
public sealed record StoreChanges(long Revision, IReadOnlyList<StoreChange> Changes);

/// <summary>A change to a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Entry">The key after the change, or null if it was deleted.</param>
/// <param name="Previous">The key before the change. Null if it did not exist, or if that version was compacted.</param>
public sealed record StoreChange(Bytes Key, StoreEntry? Entry, StoreEntry? Previous)
{
    /// <summary>Whether the key was deleted.</summary>
    public bool IsDelete => Entry is null;
}
