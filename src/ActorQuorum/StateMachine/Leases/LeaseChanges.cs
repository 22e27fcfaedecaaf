using System.Collections.Immutable;
using ActorQuorum.StateMachine.Lsm;

namespace ActorQuorum.StateMachine.Leases;

/// <summary>The effect of an applied command on a lease.</summary>
internal enum LeaseChangeKind
{
    Granted,

    /// <summary>The lease was revoked or has expired.</summary>
    Removed,

    /// <summary>The lease has expired, but the expiry command reached its key limit. A later command must remove the lease.</summary>
    Postponed,

    /// <summary>
    /// The lease's remaining TTL was recorded in the log, so that it survives a change of leader, or that record was cleared.
    /// </summary>
    TimeRecorded,
}

/// <summary>
/// A change to a lease, which the state machine reports to the <see cref="LeaseClock"/> so that it can start or stop the lease's timer.
/// </summary>
internal readonly record struct LeaseChange(LeaseChangeKind Kind, long Id, long TtlSeconds, long RemainingMilliseconds = 0)
{
    public static LeaseChange Of(LeaseChangeKind kind, Lease lease) => new(kind, lease.Id, lease.TtlSeconds, lease.RemainingMilliseconds);
}

/// <summary>
/// Lease changes in log order. If <paramref name="ReplacesAll"/> is true, the state was replaced and only the listed leases exist.
/// </summary>
internal sealed record LeaseChanges(bool ReplacesAll, ImmutableArray<LeaseChange> Changes);
