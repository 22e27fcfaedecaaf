namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// The oldest readable revision, shared by the store and its views. The store can drop older versions while another thread is reading
/// them, but always raises this revision first. A reader must therefore check the revision again after a read, to find out whether any
/// versions that it needed were dropped.
/// </summary>
internal sealed class CompactedRevision
{
    /// <summary>The value before the first compaction. It is negative so that, as in etcd, a compaction at revision 0 succeeds.</summary>
    public const long None = -1;

    private long _value = None;
    private long _journals;

    public long Value => Volatile.Read(ref _value);

    public CompactionWatermark Watermark => new(Value, Volatile.Read(ref _journals));

    /// <summary>Raises the separate compaction revision of the Akka.Persistence journals' keys.</summary>
    public void RaiseJournals(long revision) => Volatile.Write(ref _journals, revision);

    public void Raise(long revision) => Volatile.Write(ref _value, revision);
}
