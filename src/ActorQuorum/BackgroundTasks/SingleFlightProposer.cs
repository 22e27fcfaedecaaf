namespace ActorQuorum.BackgroundTasks;

/// <summary>
/// Lets a background task on the leader keep at most one command in flight. The task checks <see cref="IsReady"/> before it proposes, so
/// that it decides from a state that already includes its previous command and does not propose a duplicate.
/// </summary>
internal sealed class SingleFlightProposer(BackgroundTaskContext context)
{
    /// <summary>The term in which the in-flight command was proposed, or zero if none is in flight.</summary>
    private long _sentInTerm;

    /// <summary>Whether this node leads a serving cluster, has applied its log, and has no such command in flight.</summary>
    public bool IsReady => context.IsCaughtUp && context.State.View.Level >= context.PreviousLevel && _sentInTerm != context.Core.Term;

    public void Send(ReadOnlyMemory<byte> command, Action? onRejected = null)
    {
        _sentInTerm = context.Core.Term;
        context.Propose(command, isRejected =>
        {
            _sentInTerm = 0;
            if (isRejected) onRejected?.Invoke();
        });
    }
}
