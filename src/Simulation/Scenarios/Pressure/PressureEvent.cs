namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// The coverage counters of a <see cref="PressureRun"/>, which show that the run reached the situations that its checks are meant to test.
/// </summary>
internal enum PressureEvent
{
    AcceptedWrite,
    RefusedWrite,
    FullStore,
    Delete,
    LargeLeaseEnd,
    JournalDelete,
    NewLock,
    LightRead,
    WatchedChange,
    CompactedWatch,
    AccountCheck,
    SharedDisk,
    Crash,
    PowerCut,
    DamagedIndex,
}
