using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// Keeps authentication enforced while a restarted node replays its log. The snapshot may predate the command that enabled
/// authentication, so no client is admitted until the node has reapplied that command.
/// </summary>
internal sealed class StartupAuthGuard
{
    private readonly (long Index, long Term) _switchedAt;
    private readonly (long Index, long Term) _changedAt;

    /// <param name="entries">The log after the snapshot.</param>
    public StartupAuthGuard(IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (ReadChange(entry) is not { } change) continue;
            _changedAt = (entry.Index, entry.Term);
            if (change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.Disable) _switchedAt = _changedAt;
        }
    }

    /// <summary>Returns <see cref="AuthState.Locked"/> until the node knows whether authentication is enabled.</summary>
    public AuthState GetState(PublishedState state) => IsPending(_switchedAt, state) ? AuthState.Locked : state.View.Auth;

    public bool IsReplaying(PublishedState state) => IsPending(_changedAt, state);

    /// <summary>Terms never fall along the log. So if an earlier entry has a higher term, a new leader has replaced the command.</summary>
    private static bool IsPending((long Index, long Term) command, PublishedState state) =>
        state.AppliedIndex < command.Index && state.AppliedTerm <= command.Term;

    private static AuthChange? ReadChange(Entry entry)
    {
        if (entry.Kind != EntryKind.Command) return null;
        if (!Command.TryDecode(entry.Payload, out var kind, out var request) || kind != CommandKind.Auth) return null;
        try
        {
            return AuthChange.Parser.ParseFrom(request.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            // The state machine refuses a malformed command, so the command changes nothing.
            return null;
        }
    }
}
