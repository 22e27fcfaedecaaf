namespace ActorQuorum.TestKit.Disk;

/// <summary>The effect of a crash on bytes and file names that were not flushed.</summary>
public enum CrashMode
{
    /// <summary>Only the process crashes. Unflushed data can still be read, but is still not durable.</summary>
    ProcessOnly,

    /// <summary>Everything that was not flushed is lost.</summary>
    LoseUnsynced,

    /// <summary>Everything reaches the disk, even without a flush.</summary>
    KeepAll,

    /// <summary>
    /// Each file is truncated at a random point in its unflushed part. A random prefix of the unflushed directory changes survives.
    /// </summary>
    Tear,

    /// <summary>Random unflushed sectors of each file are zeroed. Directory changes are treated as in <see cref="Tear"/>.</summary>
    Sectors,
}
