using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Replicas;

/// <summary>
/// Decides when a node has caught up with a leader for the first time since its start. Until then it serves no keys, as in etcd, because it
/// starts from its snapshot, whose keys and users can be older than those that it served before.
/// </summary>
/// <remarks>
/// The node has caught up when it has applied all of the following:
/// <list type="bullet">
/// <item>The log that it found on its disk, which contains everything that it served before.</item>
/// <item>An entry of its first leader's term, because a new leader's commit index is outdated until then (Raft §8).</item>
/// <item>The commit index in the first AppendEntries, which covers what the node has missed while it was down.</item>
/// <item>The entry that raises a new or an old cluster to a feature level at which this release serves.</item>
/// </list>
/// </remarks>
/// <param name="recoveredIndex">The last index of the log at the start.</param>
/// <param name="minLevel">The lowest feature level at which this release serves.</param>
internal sealed class FirstCatchUp(long recoveredIndex, int minLevel)
{
    private long _firstLeaderTerm;
    private long _firstCommitIndex;
    private volatile bool _isComplete;

    public bool IsComplete => _isComplete;

    public void OnAppendEntries(long commitIndex)
    {
        if (!_isComplete) Interlocked.CompareExchange(ref _firstCommitIndex, commitIndex, 0);
    }

    public void Update(CoreStatus core, PublishedState state)
    {
        if (_isComplete) return;
        if (!core.Leader.IsNone) Interlocked.CompareExchange(ref _firstLeaderTerm, core.Term, 0);
        var leaderTerm = Volatile.Read(ref _firstLeaderTerm);

        // The leader may have truncated entries that were never committed.
        var ownLogEnd = Math.Min(recoveredIndex, core.LastIndex);
        if (leaderTerm > 0 && state.AppliedTerm >= leaderTerm && state.AppliedIndex >= ownLogEnd
            && state.AppliedIndex >= Volatile.Read(ref _firstCommitIndex) && state.View.Level >= minLevel)
            _isComplete = true;
    }
}
