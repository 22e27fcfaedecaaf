using ActorQuorum.Actors.Shared;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>The kinds of background maintenance that a full disk can block.</summary>
internal enum MaintenanceWork
{
    Snapshot,
    Merge,
}

/// <summary>
/// Reports <see cref="ProblemKind.UpkeepBlocked"/> to the operator when snapshots or merges (LSM compactions) keep failing for lack of disk
/// space. Only the <see cref="MaintenanceActor"/> uses it.
/// </summary>
internal sealed class BlockedMaintenanceReporter(
    ActorHost host, ReplicaView replica, WritableMaintenanceStatus maintenanceStatus, ProblemRegistry problems)
{
    private const string Remedy = "Remove other files from the disk or enlarge it, or delete keys and compact.";

    /// <summary>
    /// How long failures must persist to be reported. Work often fails once, and succeeds after the next snapshot has freed files.
    /// </summary>
    private static readonly TimeSpan s_gracePeriod = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<MaintenanceWork, (TimeSpan Since, string Reason)> _blocked = [];

    /// <summary>Records that the work has failed for lack of disk space. Call this method after each failure.</summary>
    public void Report(MaintenanceWork work, string reason)
    {
        var since = _blocked.TryGetValue(work, out var earlier) ? earlier.Since : host.Now;
        _blocked[work] = (since, reason);
        UpdateProblem();
    }

    /// <summary>Call this when the work has succeeded, or is no longer needed.</summary>
    public void Clear(MaintenanceWork work)
    {
        if (_blocked.Remove(work)) UpdateProblem();
    }

    private void UpdateProblem()
    {
        foreach (var (work, (since, reason)) in _blocked)
        {
            if (host.Now - since < s_gracePeriod) continue;
            var what = work == MaintenanceWork.Merge ? "merge its index files or reclaim the space of obsolete data" : "take a snapshot";
            var description = $"{replica.Name} cannot {what}: {reason}.";
            maintenanceStatus.IsBlocked = true;
            problems.Set(new(ProblemKind.UpkeepBlocked, description, Remedy));
            return;
        }

        maintenanceStatus.IsBlocked = false;
        problems.Clear(ProblemKind.UpkeepBlocked);
    }
}
