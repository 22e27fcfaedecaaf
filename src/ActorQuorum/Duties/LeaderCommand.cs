namespace ActorQuorum.Duties;

/// <summary>Proposes one command at a time. To avoid duplicates, the next one waits until the state shows the effect of the last.</summary>
internal sealed class LeaderCommand(DutyContext context)
{
    /// <summary>The term of the command that is under way, or zero.</summary>
    private long _sentInTerm;

    public bool IsReady => context.IsCaughtUp && _sentInTerm != context.Core.Term;

    public void Send(ReadOnlyMemory<byte> command, Action? refused = null)
    {
        _sentInTerm = context.Core.Term;
        context.Propose(command, isRefused =>
        {
            _sentInTerm = 0;
            if (isRefused) refused?.Invoke();
        });
    }
}
