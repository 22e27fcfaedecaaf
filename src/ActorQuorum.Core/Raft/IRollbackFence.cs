using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// Supplies the term and revision at which a cluster continues when its members may have been restored from a backup or a copied disk.
/// Clients may hold terms and revisions as fencing tokens that no surviving file records, so the new leader skips past all of them. The
/// node implements this interface for <see cref="RaftCore"/>, because the numbers come from the wall clock.
/// </summary>
internal interface IRollbackFence
{
    /// <summary>Returns the term of the election, which must be higher than <paramref name="currentTerm"/>.</summary>
    long GetNextTerm(long currentTerm);

    /// <summary>Returns the command that makes the state machine skip revisions.</summary>
    /// <param name="mayBeMove">
    /// True if the members run on copied data directories, so that the operator may only have moved the files and nothing may be lost.
    /// False if they were restored from a backup.
    /// </param>
    /// <param name="recentEntries">The end of the log, which can contain a previous leader's skip that is not applied yet.</param>
    ReadOnlyMemory<byte> CreateSkipCommand(bool mayBeMove, IEnumerable<Entry> recentEntries);
}
