namespace ActorQuorum.Stores;

/// <summary>
/// Thrown when a watch or a paged read needs a revision that has been compacted, or when the cluster was restored or replaced meanwhile.
/// </summary>
/// <remarks>To recover, read the keys again and start a new watch at that read's revision + 1.</remarks>
/// <param name="message">Which changes are missing.</param>
/// <param name="compactedRevision">The oldest revision that can be read.</param>
public sealed class CompactedException(string message, long compactedRevision) : Exception(message)
{
    /// <summary>The oldest revision that can still be read. When a paged read fails, this is only a lower bound.</summary>
    public long CompactedRevision { get; } = compactedRevision;
}
