using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Core.Raft;

// Limits the rate at which the leader sends old entries to lagging followers. These entries are already committed, so no client is waiting
// for them. Without a limit, they would compete with new writes for network, disk and CPU.
internal sealed partial class RaftCore
{
    /// <summary>The catch-up rate is at least this multiple of the log's growth. Otherwise a follower could stay behind forever.</summary>
    private const int CatchUpGrowthFactor = 2;

    private readonly ByteRateLimiter _catchUp;

    /// <summary>Returns how many bytes of entries the next message to a follower may carry, or zero if the leader must wait.</summary>
    private int GetAppendBudget(Progress follower)
    {
        if (follower.NextIndex > CommitIndex || IsNeededForQuorum(follower)) return _options.AppendSizeBytes;
        return _catchUp.HasCapacity(_now) ? Math.Min(_options.AppendSizeBytes, _options.CatchUpPieceBytes) : 0;
    }

    /// <summary>
    /// Whether commits depend on this follower catching up, because the up-to-date members do not form a quorum without it.
    /// </summary>
    private bool IsNeededForQuorum(Progress follower) =>
        !Membership.IsQuorum(id =>
            id == Self
            || (FindCounted(id) is { } other && other != follower && IsReachable(other) && other.NextIndex > CommitIndex));

    /// <summary>
    /// Counts already committed entries against the rate limit, even if this follower was exempt because the quorum needs it.
    /// </summary>
    private void CountCatchUp(Progress follower, ReadOnlySpan<Entry> entries)
    {
        if (follower.NextIndex > CommitIndex) return;
        foreach (var entry in entries) _catchUp.Spend(entry.SizeBytes);
    }
}
