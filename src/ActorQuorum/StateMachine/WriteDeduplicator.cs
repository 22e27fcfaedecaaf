using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Deduplicates writes for the <see cref="KeyValueStore"/>: a retried write gets the result of its first attempt instead of being applied
/// again (Raft dissertation §6.3). A write is identified by its sequence number in a client session, or by an idempotency key. The store
/// calls <see cref="Begin"/> before it applies the write and <see cref="End"/> afterwards.
/// </summary>
internal sealed class WriteDeduplicator(StoreState state, CurrentCommand current)
{
    /// <summary>
    /// A budget that admits only small responses. A follower normally builds no response, but it uses this budget for a write whose result
    /// is remembered, so that every member can respond to a retry.
    /// </summary>
    private static readonly MemoryBudget s_smallResponseBudget = new(0);

    /// <summary>The current command and its log index, if its result must be remembered.</summary>
    private (WriteAttempt Attempt, long Index)? _firstAttempt;

    /// <summary>
    /// Returns the result of a command that was already applied, or an error if its sequence number has expired. Otherwise returns null.
    /// Any thread can call this.
    /// </summary>
    public CommandResult? FindEarlierResult(ReadOnlyMemory<byte> command)
    {
        var envelope = WriteEnvelope.Open(command, out _);
        if (envelope.IsEmpty || !Command.TryDecode(command, out var kind, out var request, out var caller)) return null;
        var attempt = WriteAttempt.Create(envelope, caller, kind, request);
        return state.Writes.Find(attempt, AccessRules.CheckUser(state.Auth, caller) is null)
            ?? (state.Writes.IsExpired(attempt) ? state.Reject(Rejection.SessionExpired) : null);
    }

    /// <summary>Returns the original result of a duplicate, or a rejection. Returns null if the write must be applied.</summary>
    public CommandResult? Begin(long index, in WriteAttempt attempt, in Caller caller)
    {
        var writes = state.Writes;
        var authError = AccessRules.CheckUser(state.Auth, caller);
        if (writes.Find(attempt, isAuthenticated: authError is null) is { } earlier)
        {
            // If the duplicate was recognized by its idempotency key, remember the result in its session too, because the key may expire
            // first.
            if (state.Level >= FeatureLevel.KeyedRepeats && writes.AddDuplicate(attempt, index, earlier)) state.MarkChanged();
            return earlier;
        }

        // These errors are not remembered, because the sender retries after logging in or opening a new session.
        if ((writes.Check(attempt, index) ?? authError) is { } rejection) return state.Reject(rejection);
        _firstAttempt = (attempt, index);
        current.ResponseMemory ??= s_smallResponseBudget;
        return attempt.Keyed is not null && writes.Keys.IsFull ? state.Reject(Rejection.TooManyIdempotencyKeys) : null;
    }

    /// <summary>Remembers the result of the current command, if it is the first attempt of a write.</summary>
    public void End(CommandResult result)
    {
        if (_firstAttempt is not var (attempt, index)) return;
        _firstAttempt = null;
        state.Writes.Add(attempt, index, result);
        state.MarkChanged();
    }

    public void Abandon() => _firstAttempt = null;

    /// <summary>Applies the command that expires old sessions and idempotency keys.</summary>
    public CommandResult ForgetWrites(long index, ReadOnlyMemory<byte> request)
    {
        state.MarkChanged();
        return state.Writes.Forget(request.Span, index) is { } rejection ? state.Reject(rejection) : state.Succeed();
    }
}
