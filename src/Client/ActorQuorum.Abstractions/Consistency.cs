namespace ActorQuorum;

/// <summary>The consistency level of a read.</summary>
public enum Consistency
{
    /// <summary>The read sees every write that was acknowledged before it began. It requires a quorum (ReadIndex, Raft §8).</summary>
    Linearizable,

    /// <summary>
    /// One node responds from its local state, which may be stale, without needing a quorum. The read still sees the writes that you have
    /// completed through that node.
    /// </summary>
    Serializable,
}
