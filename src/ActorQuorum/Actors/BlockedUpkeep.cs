using ActorQuorum.Replicas;

namespace ActorQuorum.Actors;

/// <summary>The kinds of background maintenance that a full disk can block.</summary>
internal enum UpkeepWork
{
    Snapshot,
    Merge,
}

/// <summary>
/// Reports <see cref="ProblemKind.UpkeepBlocked"/> to the operator when snapshots or merges (LSM compactions) keep failing for lack of disk
/// space. Only the <see cref="UpkeepActor"/> uses it.
/// </summary>
internal sealed class BlockedUpkeep(ActorHost context, Replica node)
{
    private const string Remedy = "Remove other files from the disk or enlarge it, or delete keys and compact.";

    /// <summary>
    /// How long failures must persist to be reported. Work often fails once, and succeeds after the next snapshot has freed files.
    /// </summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<UpkeepWork, (TimeSpan Since, string Reason)> _blocked = [];

    /// <summary>Records that the work has failed for lack of disk space. Call this method after each failure.</summary>
    public void Report(UpkeepWork work, string reason)
    {
        var since = _blocked.TryGetValue(work, out var earlier) ? earlier.Since : context.Now;
        _blocked[work] = (since, reason);
        Show();
    }

    /// <summary>Call this when the work has succeeded, or is no longer needed.</summary>
    public void Clear(UpkeepWork work)
    {
        if (_blocked.Remove(work)) Show();
    }

    private void Show()
    {
        foreach (var (work, (since, reason)) in _blocked)
        {
            if (context.Now - since < s_patience) continue;
            var what = work == UpkeepWork.Merge ? "merge its index files or reclaim the space of obsolete data" : "take a snapshot";
            var description = $"{node.Name} cannot {what}: {reason}.";
            node.View.Problems.Set(new(ProblemKind.UpkeepBlocked, description, Remedy));
            return;
        }

        node.View.Problems.Clear(ProblemKind.UpkeepBlocked);
    }
}
