namespace ActorQuorum.Configuration;

/// <summary>The protocol that elects a leader (docs/start/elect-a-master.md).</summary>
public enum ElectionProtocol
{
    /// <summary>Raft, with known members and a replicated log.</summary>
    Raft,

    /// <summary>
    /// The broadcast election: nodes discover each other by UDP broadcast, and agree only on a master, without a log or a store.
    /// </summary>
    Constant,
}
