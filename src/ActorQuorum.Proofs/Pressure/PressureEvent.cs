namespace ActorQuorum.Proofs.Pressure;

/// <summary>The events that a <see cref="PressureRun"/> counts, to show that its checks had something to check.</summary>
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
