using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Wal;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>Keeps a restarted node from authorizing clients with outdated users and roles.</summary>
/// <remarks>
/// A node restarts from its snapshot, and applies the rest of its log only once a leader confirms that it is committed. Until then:
/// <list type="number">
/// <item>It grants only the permissions that the applied state has and that no pending auth change in its log revokes.</item>
/// <item>It rejects all clients while a command that enables or disables authentication is pending.</item>
/// <item>It also rejects all clients until it has applied the last auth change that its first leader has reported.</item>
/// </list>
/// </remarks>
internal sealed class StartupAuthGuard
{
    private readonly LogPosition _lastEnableOrDisable;
    private readonly LogPosition _lastAuthChange;
    private readonly List<(LogPosition Entry, AuthChange Change)> _changes = [];
    private readonly bool _logAddsUser;

    /// <summary>
    /// The auth position (a log position at or after the last auth change) that the first leader reported. Null until then.
    /// </summary>
    private volatile StrongBox<LogPosition>? _leaderEntry;

    /// <summary>The latest auth position that any member has reported.</summary>
    private volatile StrongBox<LogPosition> _memberEntry = new();

    /// <summary>The cached result of <see cref="GetState"/>, with the applied position for which it holds.</summary>
    private volatile AppliedUsers? _restricted;

    /// <summary>The applied auth state, with the position at which <see cref="GetLastAuthPosition"/> first saw it.</summary>
    private volatile AppliedUsers? _applied;

    /// <summary>Collects the auth changes in the log.</summary>
    /// <param name="entries">The log after the snapshot.</param>
    public StartupAuthGuard(IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (ReadChange(entry) is not { } change) continue;
            _lastAuthChange = new(entry.Index, entry.Term);
            _changes.Add((_lastAuthChange, change));
            _logAddsUser |= change.Kind == AuthChange.Types.Kind.AddUser;
            if (change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.Disable) _lastEnableOrDisable = _lastAuthChange;
        }
    }

    private LogPosition LeaderEntry => _leaderEntry?.Value ?? default;

    /// <summary>
    /// Returns the auth state to enforce, which is <see cref="AuthState.Locked"/> while the node must reject all clients.
    /// </summary>
    public AuthState GetState(PublishedState state)
    {
        if (IsLocked(state)) return AuthState.Locked;
        var users = state.View.Auth;
        if (!users.IsEnabled || !IsPending(_lastAuthChange, state)) return users;

        var position = new LogPosition(state.AppliedIndex, state.AppliedTerm);
        if (_restricted is { } cached && cached.Entry == position) return cached.Users;
        foreach (var (entry, change) in _changes)
            if (IsPending(entry, state)) users = users.Restrict(change);
        _restricted = new(users, position);
        return users;
    }

    /// <summary>
    /// Whether authentication is disabled in the applied state, but may be enabled in the cluster. Either another member has reported an
    /// auth position that this node has not applied, or the node may have missed entries while it was down and users exist (in its state or
    /// in its pending log), which enabling requires. This is never true in a cluster that has never had a user.
    /// </summary>
    public bool MayHaveMissedEnable(PublishedState state, bool mayHaveMissedEntries)
    {
        if (state.View.Auth.IsEnabled) return false;
        if (IsPending(_memberEntry.Value, state)) return true;
        return mayHaveMissedEntries && (!state.View.Auth.Users.IsEmpty || (_logAddsUser && IsPending(_lastAuthChange, state)));
    }

    /// <summary>Whether an auth change from the node's own log, or one that its first leader reported, has yet to be applied.</summary>
    public bool IsReplaying(PublishedState state) => IsPending(_lastAuthChange, state) || IsPending(LeaderEntry, state);

    /// <summary>
    /// Returns a log position at or after the last auth change, for reporting to other members. Its index is zero if authentication is
    /// disabled.
    /// </summary>
    public LogPosition GetLastAuthPosition(PublishedState state)
    {
        if (!IsLocked(state) && !state.View.Auth.IsEnabled) return default;
        if (IsPending(LeaderEntry, state)) return LeaderEntry;
        if (IsPending(_lastAuthChange, state)) return _lastAuthChange;

        var applied = _applied;
        if (applied?.Users != state.View.Auth) _applied = applied = new(state.View.Auth, new(state.AppliedIndex, state.AppliedTerm));
        return applied.Entry;
    }

    /// <summary>
    /// Records a leader's <see cref="GetLastAuthPosition"/>. Only the first report counts, because otherwise every later auth change would
    /// lock the node again.
    /// </summary>
    public void OnLeaderReport(LogPosition authPosition) => _leaderEntry ??= new(authPosition);

    /// <summary>
    /// Records the <see cref="GetLastAuthPosition"/> of any member. Every message carries it, so an update that is lost in a race is
    /// harmless.
    /// </summary>
    public void OnMemberReport(LogPosition authPosition, bool isLeader)
    {
        if (isLeader) OnLeaderReport(authPosition);
        var known = _memberEntry.Value;
        if ((authPosition.Term, authPosition.Index).CompareTo((known.Term, known.Index)) > 0) _memberEntry = new(authPosition);
    }

    private bool IsLocked(PublishedState state) => IsPending(_lastEnableOrDisable, state) || IsPending(LeaderEntry, state);

    /// <summary>
    /// Whether a log entry has yet to be applied. An entry whose term is below the last applied term never will be, because terms never
    /// decrease along the log, so a new leader must have overwritten it.
    /// </summary>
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
            // The state machine rejects a malformed command, so the command changes nothing.
            return null;
        }
    }

    private sealed record AppliedUsers(AuthState Users, LogPosition Entry);
}
