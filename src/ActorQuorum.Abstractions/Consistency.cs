namespace ActorQuorum;

/// <summary>How fresh a query's answer must be.</summary>
public enum Consistency
{
    /// <summary>The answer reflects every write acknowledged before the query began. Requires a quorum (ReadIndex, Raft §8).</summary>
    Linearizable,

    /// <summary>This node answers immediately from its local state, which may be stale.</summary>
    Serializable,
}
