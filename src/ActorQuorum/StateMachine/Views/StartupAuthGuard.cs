using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Log;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// Keeps authentication enforced while a started node replays its log, or catches up. Its state may predate the command that enabled
/// authentication, so no client is admitted until the node has applied that command. It learns of it from its own log, or from its leader.
/// </summary>
internal sealed class StartupAuthGuard
{
    private readonly LogPosition _switchedAt;
    private readonly LogPosition _changedAt;
    private volatile StrongBox<LogPosition>? _leaderEntry;
    private volatile AppliedUsers? _applied;

    /// <param name="entries">The log after the snapshot.</param>
    public StartupAuthGuard(IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (ReadChange(entry) is not { } change) continue;
            _changedAt = new(entry.Index, entry.Term);
            if (change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.Disable) _switchedAt = _changedAt;
        }
    }

    private LogPosition LeaderEntry => _leaderEntry?.Value ?? default;

    /// <summary>Returns <see cref="AuthState.Locked"/> until the node knows whom to admit.</summary>
    public AuthState GetState(PublishedState state) =>
        IsPending(_switchedAt, state) || IsPending(LeaderEntry, state) ? AuthState.Locked : state.View.Auth;

    public bool IsReplaying(PublishedState state) => IsPending(_changedAt, state) || IsPending(LeaderEntry, state);

    /// <summary>Returns an entry at or after the last change to the users. Without authentication, its index is zero.</summary>
    public LogPosition FindUsersEntry(PublishedState state)
    {
        if (!GetState(state).IsEnabled) return default;
        if (IsPending(LeaderEntry, state)) return LeaderEntry;
        if (IsPending(_changedAt, state)) return _changedAt;

        var applied = _applied;
        if (applied?.Users != state.View.Auth) _applied = applied = new(state.View.Auth, new(state.AppliedIndex, state.AppliedTerm));
        return applied.Entry;
    }

    /// <summary>Takes a leader's <see cref="FindUsersEntry"/>. Only the first counts, or each later change would lock the node.</summary>
    public void HearLeader(LogPosition usersEntry) => _leaderEntry ??= new(usersEntry);

    /// <summary>Terms never fall along the log. So if an earlier entry has a higher term, a new leader has replaced the command.</summary>
    private static bool IsPending(LogPosition command, PublishedState state) =>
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

    private sealed record AppliedUsers(AuthState Users, LogPosition Entry);
}
