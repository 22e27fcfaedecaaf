namespace ActorQuorum.Storage;

// The node's internal exceptions derive from these types, so that programs can still catch them.

/// <summary>Thrown when the log is damaged.</summary>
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

/// <summary>Thrown when a snapshot is damaged.</summary>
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

/// <summary>Thrown when a file cannot grow.</summary>
[Obsolete("Catch IOException.", DiagnosticId = Obsoletion.Id)]
public abstract class DiskFullException : IOException
{
    private protected DiskFullException(string message, Exception? innerException)
        : base(message, innerException)
    {
    }
}
