namespace ActorQuorum.Configuration;

/// <summary>The protocol that elects a leader (docs/start/elect-a-master.md).</summary>
public enum ElectionProtocol
{
    /// <summary>Raft, with known members and a replicated log.</summary>
    Raft,

    /// <summary>The constant election. Members find each other and agree only on a master.</summary>
    Constant,
}
