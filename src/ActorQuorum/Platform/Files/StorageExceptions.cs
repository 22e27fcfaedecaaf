namespace ActorQuorum.Platform.Files;

/// <summary>Thrown when data that was already on disk is missing or corrupt. The node does not start.</summary>
internal sealed class StorageDamagedException(string file, long offset, string problem)
    : IOException($"The log is corrupt: {file} at offset {offset}: {problem}. "
        + "A crash cannot cause this corruption, and acknowledged entries may be lost. Move the data directory away and let this node "
        + "rejoin the cluster with an empty directory and cluster.join, or else restore a backup. Do not repair the file by hand.")
{
    public string File => file;

    public long Offset => offset;
}

/// <summary>Thrown when a node cannot use its data directory, because it is locked, incomplete, or belongs to another node.</summary>
internal sealed class DataDirectoryException(string message, Exception? innerException = null) : IOException(message, innerException)
{
    /// <summary>Whether a running node has locked the directory.</summary>
    internal bool IsInUse { get; init; }
}

/// <summary>Thrown when a newer version wrote a file in a format that this version cannot read.</summary>
internal sealed class NewerFormatException(string file, long offset, string problem)
    : IOException($"{file} at offset {offset} was written by a newer version of ActorQuorum: {problem}. "
        + "Use that version or a later one. Nothing was changed.");

/// <summary>Thrown when a write or a flush fails because the disk is full.</summary>
internal sealed class DiskFullException(string file, Exception? innerException = null)
    : IOException($"The disk is full: {file} cannot grow. Free some space, then start the node again.", innerException);

/// <summary>Thrown when a snapshot is incomplete or corrupt, or is not a snapshot. Nothing was changed.</summary>
internal sealed class SnapshotDamagedException(string file, long offset, string problem)
    : IOException($"The snapshot {file} is corrupt at offset {offset}: {problem}. Use another copy. Nothing was changed.")
{
    public string File => file;

    public long Offset => offset;

    public string Problem => problem;
}

/// <summary>Thrown when a snapshot may be intact, but exceeds a limit or needs another option. Nothing was changed.</summary>
internal sealed class SnapshotRefusedException(string file, string problem)
    : IOException($"The snapshot {file} cannot be used: {problem}. Nothing was changed.");
