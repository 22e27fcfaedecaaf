namespace ActorQuorum.Core.Raft;

/// <summary>
/// Supplies the numbers at which a cluster continues when its members may have been restored from a backup. Clients may have seen terms and
/// revisions that no surviving file records, and use them as fencing tokens, so the new leader skips past all of them. The node implements
/// this interface, because the numbers come from the wall clock.
/// </summary>
internal interface IRollbackFence
{
    /// <summary>Returns the term of the election, which must be higher than <paramref name="currentTerm"/>.</summary>
    long GetNextTerm(long currentTerm);

    /// <summary>Returns the command that makes the state machine skip revisions.</summary>
    /// <param name="mayBeMove">Whether the members run on copies, which may be complete, instead of a restored snapshot.</param>
    ReadOnlyMemory<byte> CreateSkipCommand(bool mayBeMove);
}
