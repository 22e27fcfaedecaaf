using System.Collections.Immutable;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine.Leases;

internal enum LeaseChangeKind
{
    Granted,

    /// <summary>The lease was revoked or has expired.</summary>
    Removed,

    /// <summary>The lease has expired, but the expiry command reached its key limit. A later command must remove the lease.</summary>
    Postponed,

    /// <summary>The remaining time of the lease was recorded or erased.</summary>
    TimeRecorded,
}

internal readonly record struct LeaseChange(LeaseChangeKind Kind, long Id, long TtlSeconds, long RemainingMilliseconds = 0)
{
    public static LeaseChange Of(LeaseChangeKind kind, Lease lease) => new(kind, lease.Id, lease.TtlSeconds, lease.RemainingMilliseconds);
}

/// <summary>
/// Lease changes in log order. If <paramref name="ReplacesAll"/> is true, the state was replaced and only the listed leases exist.
/// </summary>
internal sealed record LeaseChanges(bool ReplacesAll, ImmutableArray<LeaseChange> Changes);
