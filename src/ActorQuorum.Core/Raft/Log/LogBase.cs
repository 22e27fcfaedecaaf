namespace ActorQuorum.Core.Raft.Log;

/// <summary>The start of the log after a snapshot (Raft §7).</summary>
/// <param name="Index">The last index that is no longer in the log.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="IsReset">Whether the whole log is removed, including later entries, because a snapshot from the leader replaces it.</param>
internal sealed record LogBase(long Index, long Term, bool IsReset);
