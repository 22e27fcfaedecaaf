using ActorQuorum.Actors.Shared;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Reports <see cref="ProblemKind.CannotCatchUp"/> for <see cref="SnapshotReceiver"/> while this follower rejects the leader's snapshots,
/// or needs one snapshot after another because the leader truncates its log faster than a snapshot can be transferred.
/// </summary>
internal sealed class CatchUpMonitor(
    ActorHost host, ReplicaView replica, WritableMaintenanceStatus maintenanceStatus, ProblemRegistry problems)
{
    /// <summary>How many consecutive snapshots are tolerated. A second one can be bad luck.</summary>
    private const int MaxConsecutive = 2;

    /// <summary>A snapshot that is offered this soon after an installation counts as consecutive.</summary>
    private static readonly TimeSpan s_consecutiveWindow = TimeSpan.FromSeconds(30);

    private TimeSpan _installedAt;
    private int _consecutiveSnapshots;
    private long _rejectedIndex;

    public bool HasProblem => _rejectedIndex > 0 || _consecutiveSnapshots > MaxConsecutive;

    public void OnRejected(long index, string why, bool isDiskFull)
    {
        _rejectedIndex = index;
        Set(
            $"{replica.Name} is behind, and cannot install the leader's snapshot: {why.TrimEnd('.')}.",
            isDiskFull
                ? "Free up space on its disk, enlarge the disk, or delete keys. Alternatively, stop the member and run `aq reset`."
                : "Run the same release on all members, and check that the member's data directory belongs to this cluster.");
    }

    public void OnInstalled()
    {
        (_installedAt, _rejectedIndex) = (host.Now, 0);
        if (++_consecutiveSnapshots <= MaxConsecutive) Clear();
        else
            Set(
                $"{replica.Name} has needed {_consecutiveSnapshots} snapshots in a row, "
                + "because the leader's log is truncated faster than a snapshot can be transferred.",
                "Raise snapshot.held-size and snapshot.held-entries, or snapshot.rate, on all members, or reduce the write load.");
    }

    public void Continue(bool isReceiving)
    {
        var hadProblem = HasProblem;
        if (replica.State.AppliedIndex >= _rejectedIndex) _rejectedIndex = 0;
        if (!isReceiving && host.Now - _installedAt > s_consecutiveWindow) _consecutiveSnapshots = 0;
        if (hadProblem && !HasProblem) Clear();
    }

    private void Set(string description, string remedy)
    {
        maintenanceStatus.AreSnapshotsFailing = true;
        problems.Set(new(ProblemKind.CannotCatchUp, description, remedy));
    }

    private void Clear()
    {
        maintenanceStatus.AreSnapshotsFailing = false;
        problems.Clear(ProblemKind.CannotCatchUp);
    }
}
