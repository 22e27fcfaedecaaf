namespace ActorQuorum.Core.Raft.Turns;

/// <summary>Observes each step of a core, so that the simulator can check invariants. Not used in production.</summary>
internal interface ICoreWatcher
{
    void Handled(TimeSpan now, RaftInput input);

    /// <summary>Called at the end of a turn. The effects are valid only during the call.</summary>
    void TurnEnded(Effects effects);
}
