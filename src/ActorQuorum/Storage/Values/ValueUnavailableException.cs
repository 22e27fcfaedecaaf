namespace ActorQuorum.Durability.Values;

/// <summary>Why a value or an SSTable block could not be read from a <see cref="ValueStore"/>.</summary>
internal enum ValueProblem
{
    /// <summary>The value is not in the cache, and this thread must not wait for the disk.</summary>
    NotCached,

    /// <summary>The bytes on the disk are missing, or do not match their checksum.</summary>
    Corrupt,

    /// <summary>
    /// The value was compacted and its file deleted, or the node has stopped. Only a reader with an old view of the store can encounter
    /// this.
    /// </summary>
    Deleted,
}

/// <summary>
/// Thrown when a value or an SSTable block cannot be read now, so that a read neither returns bytes that could be wrong nor blocks a thread
/// that must not wait for the disk. <see cref="Problem"/> tells the caller whether to retry on another thread, wait for a repair, or fail.
/// </summary>
internal sealed class ValueUnavailableException(ValueProblem problem, StoredValue? value, string message) : IOException(message)
{
    public ValueProblem Problem => problem;

    /// <summary>The affected value. Null for an SSTable block, and for a value that was read by its location alone.</summary>
    public StoredValue? Value => value;
}
