namespace ActorQuorum.Actors;

/// <content>How installed snapshots affect requests.</content>
internal sealed partial class NodeActor
{
    /// <summary>
    /// Fails the pending commands whose log entries the snapshot replaced. This node never applied those entries, so it cannot tell
    /// whether the commands took effect.
    /// </summary>
    private void OnStateInstalled(StateInstalled installed)
    {
        foreach (var request in _pending.LoggedUpTo(installed.Metadata.Index))
            Fail(request, QuorumError.OutcomeUnknown,
                "a snapshot from the leader replaced the command's log entry; read the data before you retry");
    }
}
