namespace ActorQuorum.KeyValues.History;

/// <summary>
/// The oldest readable revision, shared by the store and its views. The store can drop older versions while another thread is reading
/// them, but it raises this revision first. By rechecking the revision after a read, a reader detects whether it may have missed versions.
/// </summary>
internal sealed class CompactedRevision
{
    /// <summary>The value before the first compaction. As in etcd, even revision zero can then be compacted.</summary>
    public const long None = -1;

    private long _value = None;

    public long Value => Volatile.Read(ref _value);

    public void Raise(long revision) => Volatile.Write(ref _value, revision);
}
