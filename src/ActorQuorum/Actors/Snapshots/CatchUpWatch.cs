using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Reports <see cref="ProblemKind.CannotCatchUp"/> for <see cref="SnapshotReceiver"/> while this follower rejects the leader's snapshots,
/// or needs one snapshot after another because the leader truncates its log faster than a snapshot can be transferred.
/// </summary>
internal sealed class CatchUpWatch(ActorHost context, Replica node)
{
    /// <summary>How many consecutive snapshots are tolerated. A second one can be bad luck.</summary>
    private const int MaxInRow = 2;

    /// <summary>A snapshot that is offered this soon after an installation counts as consecutive.</summary>
    private static readonly TimeSpan s_rowPause = TimeSpan.FromSeconds(30);

    private TimeSpan _installedAt;
    private int _inRow;
    private long _refusedIndex;

    public bool HasProblem => _refusedIndex > 0 || _inRow > MaxInRow;

    public void OnRefused(long index, string why, bool isDiskFull)
    {
        _refusedIndex = index;
        Set(
            $"{node.Name} is behind, and cannot install the leader's snapshot: {why.TrimEnd('.')}.",
            isDiskFull
                ? "Free up space on its disk, enlarge the disk, or delete keys. Alternatively, stop the member and run `aq reset`."
                : "Run the same release on all members, and check that the member's data directory belongs to this cluster.");
    }

    public void OnInstalled()
    {
        (_installedAt, _refusedIndex) = (context.Now, 0);
        if (++_inRow <= MaxInRow) node.View.Problems.Clear(ProblemKind.CannotCatchUp);
        else
            Set(
                $"{node.Name} has needed {_inRow} snapshots in a row, "
                + "because the leader's log is truncated faster than a snapshot can be transferred.",
                "Raise snapshot.held-size and snapshot.held-entries, or snapshot.rate, on all members, or reduce the write load.");
    }

    public void Continue(bool isReceiving)
    {
        var hadProblem = HasProblem;
        if (node.View.State.AppliedIndex >= _refusedIndex) _refusedIndex = 0;
        if (!isReceiving && context.Now - _installedAt > s_rowPause) _inRow = 0;
        if (hadProblem && !HasProblem) node.View.Problems.Clear(ProblemKind.CannotCatchUp);
    }

    private void Set(string description, string remedy) => node.View.Problems.Set(new(ProblemKind.CannotCatchUp, description, remedy));
}
