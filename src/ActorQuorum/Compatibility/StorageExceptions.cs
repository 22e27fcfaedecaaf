namespace ActorQuorum.Storage;

// Obsolete public exception types. The node's internal exceptions derive from them, so that existing applications can still catch them.

/// <summary>Thrown when the write-ahead log or another file of the data directory is corrupt.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class StorageDamagedException : IOException
{
    private protected StorageDamagedException(string message)
        : base(message)
    {
    }

    public string File { get; private protected init; } = "";

    public long Offset { get; private protected init; }
}

/// <summary>Thrown when a snapshot is corrupt.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class SnapshotDamagedException : IOException
{
    private protected SnapshotDamagedException(string message)
        : base(message)
    {
    }

    public string File { get; private protected init; } = "";

    public long Offset { get; private protected init; }

    public string What => Problem;

    internal string Problem { get; private protected init; } = "";
}

/// <summary>Thrown when the data directory is locked or incomplete, or belongs to another node.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class DataDirectoryException : IOException
{
    private protected DataDirectoryException(string message, Exception? innerException)
        : base(message, innerException)
    {
    }
}

/// <summary>Thrown when a newer version wrote the data directory.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class NewerFormatException : IOException
{
    private protected NewerFormatException(string message)
        : base(message)
    {
    }
}

/// <summary>Thrown when a file cannot grow because the disk is full.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class DiskFullException : IOException
{
    private protected DiskFullException(string message, Exception? innerException)
        : base(message, innerException)
    {
    }
}
