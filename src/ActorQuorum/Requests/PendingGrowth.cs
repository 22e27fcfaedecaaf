using ActorQuorum.Commands;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Requests;

/// <summary>
/// Admission control for the memory quota on the leader: reserves memory for the commands that it has proposed but not yet applied. The
/// quota check alone sees only the applied state, so a burst of small commands could commit more keys than any member can hold, and every
/// restart would replay them.
/// </summary>
/// <param name="view">The leader's state.</param>
/// <param name="overshootBytes">How far the pending commands together can take the store beyond its quota.</param>
internal sealed class PendingGrowth(ReplicaView view, long overshootBytes)
{
    private static readonly Hold s_wait = new(
        QuorumError.Overloaded,
        "overloaded: the store is near storage.quota, so the leader applies earlier writes first; retry, or send fewer at a time",
        CanWait: true);

    private static readonly Hold s_full = new(
        QuorumError.NoSpace, "the store has exceeded its memory quota; delete keys or users, or raise storage.quota", CanWait: false);

    private readonly Dictionary<long, long> _reserved = [];
    private long _reservedBytes;
    private long _term;

    /// <summary>
    /// Returns null to admit the command, or a <see cref="Hold"/> that delays or rejects it. A command that cannot add keys is always
    /// admitted.
    /// </summary>
    public Hold? Admit(Request request)
    {
        var growthBytes = request.GrowthBytes ??= CommandGrowth.GetMaxBytes(request.Payload);
        if (growthBytes == 0) return null;
        var (state, term) = (view.State, view.Core.Term);
        if (term != _term)
        {
            // Drop the reservations of an earlier term, whose entries may never be applied.
            _reserved.Clear();
            (_reservedBytes, _term) = (0, term);
        }

        // PinnedBytes is the memory of the keys that the newest revision deleted. It is freed only after another write, so it counts as
        // free, or it could block that very write.
        var freeBytes = state.QuotaBytes - (state.SizeBytes - state.PinnedBytes);

        // Users and roles can be added beyond the quota, so that an operator can act, but not without limit.
        if (freeBytes < -overshootBytes && Command.TryDecode(request.Payload, out var kind, out _) && kind == CommandKind.Auth)
            return s_full;

        // The unapplied entries of an earlier leader may need all of the free memory.
        if (state.AppliedTerm != term) freeBytes = Math.Min(freeBytes, 0);

        // Admit the command if nothing is reserved, or if all reservations including this one fit into the free memory plus the overshoot.
        // The command counts as at most overshootBytes, because a steady flow of small writes would otherwise starve a large one.
        return _reservedBytes == 0 || _reservedBytes + Math.Min(growthBytes - overshootBytes, 0) <= freeBytes ? null : s_wait;
    }

    public bool StillDelays(Request request) => ReferenceEquals(request.Hold, s_wait) && ReferenceEquals(Admit(request), s_wait);

    public void Add(Request request)
    {
        if (request.GrowthBytes is not (> 0 and var growthBytes)) return;
        if (_reserved.TryAdd(request.Id, growthBytes)) _reservedBytes += growthBytes;
    }

    /// <summary>
    /// Releases the reservation of a command that was applied, overwritten or rejected. A caller's cancellation does not release it.
    /// </summary>
    public void Remove(long requestId)
    {
        if (_reserved.Remove(requestId, out var growthBytes)) _reservedBytes -= growthBytes;
    }
}
