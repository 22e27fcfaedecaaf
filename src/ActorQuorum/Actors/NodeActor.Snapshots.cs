namespace ActorQuorum.Actors;

/// <content>How installed snapshots affect requests.</content>
internal sealed partial class NodeActor
{
    /// <summary>
    /// The snapshot replaces entries that this node never applied. If a waiting command was at one of their indexes, this node cannot tell
    /// whether the command was applied.
    /// </summary>
    private void OnStateInstalled(StateInstalled installed)
    {
        foreach (var request in _pending.LoggedUpTo(installed.Metadata.Index))
            Fail(request, QuorumError.OutcomeUnknown,
                "a snapshot from the leader replaced the command's log entry; read the data before you retry");
    }
}
