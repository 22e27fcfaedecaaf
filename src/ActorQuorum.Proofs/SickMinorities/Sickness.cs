namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>A trouble that a member gets, and keeps, in a <see cref="SickMinorityRun"/>.</summary>
internal enum Sickness
{
    /// <summary>Another program leaves less than the reserve, and takes whatever the node frees.</summary>
    FullDisk,

    /// <summary>Another program leaves too little for the store to grow.</summary>
    CrowdedDisk,

    ReadOnlyDisk,
    SlowDisk,
    HungLog,
    HungDisk,
    NoDescriptors,
}
