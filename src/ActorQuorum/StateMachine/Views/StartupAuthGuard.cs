using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Log;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// Decides whom a node admits while its applied state is outdated. A node restarts from its snapshot, and applies the rest of its log only
/// under a leader. Until then, it allows only what both the applied state and the log allow. It admits nobody while it has yet to apply
/// a command that enables or disables authentication, or the last change to the users that its first leader has reported.
/// </summary>
internal sealed class StartupAuthGuard
{
    private readonly LogPosition _switchedAt;
    private readonly LogPosition _changedAt;
    private readonly List<(LogPosition Entry, AuthChange Change)> _changes = [];
    private readonly bool _logAddsUser;
    private volatile StrongBox<LogPosition>? _leaderEntry;
    private volatile StrongBox<LogPosition> _memberEntry = new();
    private volatile AppliedUsers? _restricted;
    private volatile AppliedUsers? _applied;

    /// <param name="entries">The log after the snapshot.</param>
    public StartupAuthGuard(IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (ReadChange(entry) is not { } change) continue;
            _changedAt = new(entry.Index, entry.Term);
            _changes.Add((_changedAt, change));
            _logAddsUser |= change.Kind == AuthChange.Types.Kind.AddUser;
            if (change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.Disable) _switchedAt = _changedAt;
        }
    }

    private LogPosition LeaderEntry => _leaderEntry?.Value ?? default;

    /// <summary>Returns <see cref="AuthState.Locked"/> until the node knows whom to admit.</summary>
    public AuthState GetState(PublishedState state)
    {
        if (IsLocked(state)) return AuthState.Locked;
        var users = state.View.Auth;
        if (!users.IsEnabled || !IsPending(_changedAt, state)) return users;

        var position = new LogPosition(state.AppliedIndex, state.AppliedTerm);
        if (_restricted is { } cached && cached.Entry == position) return cached.Users;
        foreach (var (entry, change) in _changes)
            if (IsPending(entry, state)) users = users.Restrict(change);
        _restricted = new(users, position);
        return users;
    }

    /// <summary>
    /// Whether authentication is disabled in the applied state, but may be enabled in the cluster: either another member has said so, or
    /// the cluster has users and may have gone on while the node was down. This is never true in a cluster that has never had a user.
    /// </summary>
    public bool MayHaveMissedEnable(PublishedState state, bool mayHaveMissedEntries)
    {
        if (state.View.Auth.IsEnabled) return false;
        if (IsPending(_memberEntry.Value, state)) return true;
        return mayHaveMissedEntries && (!state.View.Auth.Users.IsEmpty || (_logAddsUser && IsPending(_changedAt, state)));
    }

    public bool IsReplaying(PublishedState state) => IsPending(_changedAt, state) || IsPending(LeaderEntry, state);

    /// <summary>Returns an entry at or after the last change to the users. Without authentication, its index is zero.</summary>
    public LogPosition FindUsersEntry(PublishedState state)
    {
        if (!IsLocked(state) && !state.View.Auth.IsEnabled) return default;
        if (IsPending(LeaderEntry, state)) return LeaderEntry;
        if (IsPending(_changedAt, state)) return _changedAt;

        var applied = _applied;
        if (applied?.Users != state.View.Auth) _applied = applied = new(state.View.Auth, new(state.AppliedIndex, state.AppliedTerm));
        return applied.Entry;
    }

    /// <summary>Takes a leader's <see cref="FindUsersEntry"/>. Only the first counts, or each later change would lock the node.</summary>
    public void HearLeader(LogPosition usersEntry) => _leaderEntry ??= new(usersEntry);

    /// <summary>Takes the <see cref="FindUsersEntry"/> of any member. Each message repeats it, so a lost race does no harm.</summary>
    public void HearMember(LogPosition usersEntry, bool isLeader)
    {
        if (isLeader) HearLeader(usersEntry);
        var known = _memberEntry.Value;
        if ((usersEntry.Term, usersEntry.Index).CompareTo((known.Term, known.Index)) > 0) _memberEntry = new(usersEntry);
    }

    private bool IsLocked(PublishedState state) => IsPending(_switchedAt, state) || IsPending(LeaderEntry, state);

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
