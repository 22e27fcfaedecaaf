using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Writes;

namespace ActorQuorum.StateMachine;

/// <summary>Gives a repeated write the result of its first attempt (dissertation §6.3).</summary>
internal sealed class RetryCheck(StoreState state, CurrentCommand current)
{
    /// <summary>A budget for small responses only. Followers build them too if the write can be retried.</summary>
    private static readonly MemoryBudget s_smallAnswers = new(0);

    /// <summary>The current command and its log index, if its result must be remembered.</summary>
    private (WriteAttempt Attempt, long Index)? _first;

    /// <summary>Returns the result of a command that was applied before, or whose number has expired. Any thread can call this.</summary>
    public CommandResult? FindEarlierResult(ReadOnlyMemory<byte> command)
    {
        var envelope = WriteEnvelope.Open(command, out _);
        if (envelope.IsEmpty || !Command.TryDecode(command, out var kind, out var request, out var caller)) return null;
        var attempt = WriteAttempt.Create(envelope, caller, kind, request);
        return state.Writes.Find(attempt, AccessRules.CheckUser(state.Auth, caller) is null)
            ?? (state.Writes.IsExpired(attempt) ? state.Refuse(Refusal.SessionExpired) : null);
    }

    /// <summary>Returns null if the write must be applied.</summary>
    public CommandResult? Begin(long index, in WriteAttempt attempt, in Caller caller)
    {
        var writes = state.Writes;
        var stranger = AccessRules.CheckUser(state.Auth, caller);
        if (writes.Find(attempt, isAuthenticated: stranger is null) is { } earlier)
        {
            if (state.Level >= FeatureLevel.KeyedRepeats && writes.AddRepeat(attempt, index, earlier)) state.MarkChanged();
            return earlier;
        }

        // These two errors are not remembered: the sender logs in, or opens a new session, and tries again.
        if ((writes.Check(attempt, index) ?? stranger) is { } refusal) return state.Refuse(refusal);
        _first = (attempt, index);
        current.AnswerMemory ??= s_smallAnswers;
        return attempt.Keyed is not null && writes.Keys.IsFull ? state.Refuse(Refusal.TooManyIdempotencyKeys) : null;
    }

    /// <summary>Keeps the result of the current command, if that is a first attempt.</summary>
    public void End(CommandResult result)
    {
        if (_first is not var (attempt, index)) return;
        _first = null;
        state.Writes.Add(attempt, index, result);
        state.MarkChanged();
    }

    public void Abandon() => _first = null;

    public CommandResult ForgetWrites(long index, ReadOnlyMemory<byte> request)
    {
        state.MarkChanged();
        return state.Writes.Forget(request.Span, index) is { } refusal ? state.Refuse(refusal) : state.Answer();
    }
}
