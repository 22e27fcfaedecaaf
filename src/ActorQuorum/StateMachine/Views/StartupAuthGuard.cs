using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Wal;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Views;

/// <summary>Keeps a restarted node from accepting logins and administrative calls with users that it knows to be outdated.</summary>
/// <remarks>
/// A node restarts from its snapshot, and applies the rest of its log only once a leader confirms that it is committed. It serves no keys
/// before that, but an administrator must be able to log in while the cluster has no quorum. The node therefore uses the users of its
/// snapshot, except that it rejects everybody in these cases:
/// <list type="number">
/// <item>Its log has a pending auth change, and authentication is enabled or about to be.</item>
/// <item>It has not applied the last auth change that its first leader has reported.</item>
/// </list>
/// </remarks>
internal sealed class StartupAuthGuard
{
    private readonly LogPosition _lastEnable;
    private readonly LogPosition _lastAuthChange;

    /// <summary>
    /// The auth position (a log position at or after the last auth change) that the first leader reported. Null until then.
    /// </summary>
    private volatile StrongBox<LogPosition>? _leaderEntry;

    /// <summary>The applied auth state, with the position at which <see cref="GetLastAuthPosition"/> first saw it.</summary>
    private volatile AppliedUsers? _applied;

    /// <summary>Collects the auth changes in the log.</summary>
    /// <param name="entries">The log after the snapshot.</param>
    public StartupAuthGuard(IEnumerable<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (ReadChange(entry) is not { Kind: not AuthChange.Types.Kind.SetTokenKey } change) continue;
            _lastAuthChange = new(entry.Index, entry.Term);
            if (change.Kind == AuthChange.Types.Kind.Enable) _lastEnable = _lastAuthChange;
        }
    }

    private LogPosition LeaderEntry => _leaderEntry?.Value ?? default;

    /// <summary>
    /// Returns the auth state to enforce, which is <see cref="AuthState.Locked"/> while the node must reject all clients.
    /// </summary>
    public AuthState GetState(PublishedState state) => IsLocked(state) ? AuthState.Locked : state.View.Auth;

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

    private bool IsLocked(PublishedState state) =>
        IsPending(state.View.Auth.IsEnabled ? _lastAuthChange : _lastEnable, state) || IsPending(LeaderEntry, state);

    /// <summary>
    /// Whether a log entry has yet to be applied. An entry whose term is below the last applied term never will be, because terms never
    /// decrease along the log, so a new leader must have overwritten it.
    /// </summary>
    private static bool IsPending(LogPosition command, PublishedState state) =>
        state.AppliedIndex < command.Index && state.AppliedTerm <= command.Term;

    /// <summary>Returns null for any other entry, and for a malformed command, which the state machine rejects.</summary>
    private static AuthChange? ReadChange(Entry entry) =>
        entry.Kind == EntryKind.Command && Command.TryDecode(entry.Payload, out var kind, out var request) && kind == CommandKind.Auth
            ? AuthChange.Parser.ParseOrNull(request.Span)
            : null;

    private sealed record AppliedUsers(AuthState Users, LogPosition Entry);
}
