namespace ActorQuorum.Core.Raft.Messages;

/// <summary>
/// Observes each input and output of a <see cref="RaftCore"/>, so that the simulator can check invariants. Not used in production.
/// </summary>
internal interface IRaftCoreObserver
{
    void Handled(TimeSpan now, RaftInput input);

    /// <summary>Called after each batch of inputs. The effects are valid only during the call.</summary>
    void TurnEnded(Effects effects);
}
