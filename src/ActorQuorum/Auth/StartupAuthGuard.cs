using ActorQuorum.Auth.Stored;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.KeyValues;
using Google.Protobuf;

namespace ActorQuorum.Auth;

/// <summary>
/// Keeps authentication enforced while a restarted node replays its log. The snapshot may predate the command that enabled
/// authentication, so all clients are denied until the node has reapplied that command.
/// </summary>
/// <param name="machine">The state machine, restored from the snapshot.</param>
/// <param name="durable">The log after the snapshot.</param>
internal sealed class StartupAuthGuard(KeyValueStore machine, DurableState durable)
{
    private readonly long _enabledAt =
        durable.Entries.LastOrDefault(entry => entry.Index > durable.Snapshot.Index && EnablesAuth(entry))?.Index ?? 0;

    public AuthState GetState(long appliedIndex) => appliedIndex < _enabledAt ? AuthState.Locked : machine.Auth;

    private static bool EnablesAuth(Entry entry)
    {
        if (entry.Kind != EntryKind.Command) return false;
        if (!Command.TryDecode(entry.Payload, out var kind, out var request) || kind != CommandKind.Auth) return false;
        try
        {
            return AuthChange.Parser.ParseFrom(request.Span).Kind == AuthChange.Types.Kind.Enable;
        }
        catch (InvalidProtocolBufferException)
        {
            // The state machine refuses a malformed command, so the command cannot enable authentication.
            return false;
        }
    }
}
