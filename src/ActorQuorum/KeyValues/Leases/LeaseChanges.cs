using System.Collections.Immutable;

namespace ActorQuorum.KeyValues.Leases;

internal enum LeaseChangeKind
{
    Granted,

    /// <summary>The lease was revoked or has expired.</summary>
    Removed,

    /// <summary>The lease has expired, but the expiry command reached its key limit. A later command must remove the lease.</summary>
    Postponed,
}

internal readonly record struct LeaseChange(LeaseChangeKind Kind, long Id, long TtlSeconds);

/// <summary>
/// Lease changes in log order. If <paramref name="ReplacesAll"/> is true, the state was replaced and only the listed leases exist.
/// </summary>
internal sealed record LeaseChanges(bool ReplacesAll, ImmutableArray<LeaseChange> Changes);
