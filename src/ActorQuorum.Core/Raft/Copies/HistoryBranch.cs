using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft.Copies;

/// <summary>
/// The point at which a member elected itself on a copied data directory that listed it as the only voter. The node stores it, so that it
/// can still stop if it later turns out that the cluster had continued beyond the copy with further members (split brain).
/// </summary>
/// <remarks>
/// The election skips terms (<see cref="IRollbackFence"/>), so this member's history has nothing between the copy's last entry and
/// <paramref name="NextTerm"/>. A leader or a log from within that gap belongs to the history that the copy has missed. A member that was
/// removed before the copy was made is older than the gap, and a member that was added after the election is newer.
/// </remarks>
/// <param name="LastIndex">The index of the copy's last entry.</param>
/// <param name="LastTerm">The term of that entry.</param>
/// <param name="NextTerm">The term in which the member elected itself.</param>
internal sealed record HistoryBranch(long LastIndex, long LastTerm, long NextTerm)
{
    /// <summary>Whether the message proves that the cluster had entries which the copy lacked.</summary>
    public bool IsContradictedBy(RaftMessage message) => message switch
    {
        Heartbeat heartbeat => heartbeat.Term > LastTerm && heartbeat.Term < NextTerm,
        RequestVote request => IsAfterCopy(request.LastLogIndex, request.LastLogTerm) && request.LastLogTerm < NextTerm,
        _ => false,
    };

    private bool IsAfterCopy(long index, long term) => term > LastTerm || (term == LastTerm && index > LastIndex);
}
