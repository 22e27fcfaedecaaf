namespace ActorQuorum.Durability.Values;

internal enum ValueProblem
{
    /// <summary>The value is not in the cache, and this thread must not wait for the disk.</summary>
    NotCached,

    /// <summary>The bytes on the disk are missing, or do not match their checksum.</summary>
    Damaged,

    /// <summary>The store no longer has the value, and has freed its space. Only a reader with an old view can find this.</summary>
    Gone,
}

/// <summary>Thrown instead of returning bytes that could be wrong, or of waiting for the disk on a thread that must not.</summary>
internal sealed class ValueUnavailableException(ValueProblem problem, StoredValue? value, string message) : IOException(message)
{
    public ValueProblem Problem => problem;

    /// <summary>Null for a block of an index file, and for a value of which a snapshot file knows only the location.</summary>
    public StoredValue? Value => value;
}
