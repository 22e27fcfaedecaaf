using ActorQuorum.Auth.Stored;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.KeyValues;
using Google.Protobuf;

namespace ActorQuorum.Auth;

/// <summary>
/// Keeps authentication enforced while a restarted node replays its log. The snapshot may predate the command that enabled
/// authentication, so no client is admitted until the node has reapplied that command.
/// </summary>
internal sealed class StartupAuthGuard
{
    private readonly KeyValueStore _machine;
    private readonly (long Index, long Term) _switchedAt;
    private readonly (long Index, long Term) _changedAt;

    /// <param name="machine">The state machine, restored from the snapshot.</param>
    /// <param name="durable">The log after the snapshot.</param>
    public StartupAuthGuard(KeyValueStore machine, DurableState durable)
    {
        _machine = machine;
        foreach (var entry in durable.Entries)
        {
            if (entry.Index <= durable.Snapshot.Index || ReadChange(entry) is not { } change) continue;
            _changedAt = (entry.Index, entry.Term);
            if (change.Kind is AuthChange.Types.Kind.Enable or AuthChange.Types.Kind.Disable) _switchedAt = _changedAt;
        }
    }

    /// <summary>Returns <see cref="AuthState.Locked"/> until the node knows whether authentication is enabled.</summary>
    public AuthState GetState(long appliedIndex, long appliedTerm) =>
        IsPending(_switchedAt, appliedIndex, appliedTerm) ? AuthState.Locked : _machine.Auth;

    public bool IsReplaying(long appliedIndex, long appliedTerm) => IsPending(_changedAt, appliedIndex, appliedTerm);

    /// <summary>Terms never fall along the log. So if an earlier entry has a higher term, a new leader has replaced the command.</summary>
    private static bool IsPending((long Index, long Term) command, long appliedIndex, long appliedTerm) =>
        appliedIndex < command.Index && appliedTerm <= command.Term;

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
