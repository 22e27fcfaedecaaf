namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// A lasting fault that degrades a member without killing it (a gray failure), injected by <see cref="DegradedMinorityRun"/>.
/// </summary>
internal enum Degradation
{
    /// <summary>Another application leaves less free space than the node's reserve, and consumes whatever the node frees.</summary>
    FullDisk,

    /// <summary>Another application leaves too little free space for the store to grow.</summary>
    CrowdedDisk,

    ReadOnlyDisk,
    SlowDisk,
    HungLog,
    HungDisk,
    /// <summary>The process is out of file descriptors, so it cannot open files.</summary>
    NoDescriptors,
}
