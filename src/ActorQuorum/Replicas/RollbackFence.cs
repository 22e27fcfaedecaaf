using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.StateMachine.Operations;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>
/// Keeps fencing tokens increasing when a cluster starts from copied or restored data directories, which would otherwise reuse terms and
/// revisions that clients have already seen. It derives the next term and revision from the wall clock, as <see cref="FreshNumbers"/> does
/// for a restore, so that they rise even if the same files are restored twice. The Raft core calls it when it has detected such a rollback.
/// </summary>
internal sealed class RollbackFence(TimeProvider time, Func<long> getRevision, ILogger logger) : IRollbackFence
{
    /// <summary>The number of terms to skip if the clock is implausible, or is behind the current term by more than this.</summary>
    private const long TermsWithoutClock = 10_000;

    /// <summary>Whether the cluster began with an etcd snapshot, which is often a planned migration that loses no writes.</summary>
    public bool IsImportedFromEtcd { get; init; }

    public long GetNextTerm(long currentTerm)
    {
        var clockTerm = new FreshNumbers(time.GetUtcNow()).Term.Target;

        // Normally jump to the clock's term. If the term is slightly ahead of the clock, an election that failed has already made the jump,
        // so add one. If it is far ahead, or the clock is implausible and gives zero, add a fixed amount.
        var isClockUsable = clockTerm > 0 && currentTerm - clockTerm < TermsWithoutClock;
        return isClockUsable ? Math.Max(clockTerm, currentTerm + 1) : currentTerm + TermsWithoutClock;
    }

    /// <summary>
    /// Creates the command that makes the revision jump ahead. <paramref name="mayBeMove"/> records that the directories may only have been
    /// moved, without losing writes.
    /// </summary>
    public ReadOnlyMemory<byte> CreateSkipCommand(bool mayBeMove, IEnumerable<Entry> recentEntries)
    {
        logger.LogInformation(
            "The cluster skips revisions so that fencing tokens keep rising, because its data directories were copied or restored");
        var skip = new FreshNumbers(time.GetUtcNow()).SkipWhileRunning(FreshNumbers.FindReachedRevision(getRevision(), recentEntries));
        return SkipRevisionsCommand.Encode(mayBeMove || IsImportedFromEtcd ? skip.MarkAsMove() : skip);
    }
}
