using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Reports a problem to the operator while the store uses more than 90 % of its memory quota or disk quota.
/// <see cref="MemberStatusPoller"/> updates it about once a second.
/// </summary>
internal sealed class QuotaWarnings(ReplicaView replica, ProblemRegistry problems)
{
    private const double WarningRatio = 0.9;

    public void Update()
    {
        var state = replica.State;
        Check(ProblemKind.StoreNearMemoryQuota, state.SizeBytes, state.QuotaBytes, "memory quota", "storage.quota");
        Check(ProblemKind.StoreNearDiskQuota, state.StoreBytes, state.DiskQuotaBytes, "disk quota", "storage.disk-quota");
    }

    private void Check(ProblemKind kind, long usedBytes, long quotaBytes, string quota, string setting)
    {
        if (usedBytes <= quotaBytes * WarningRatio)
            problems.Clear(kind);
        else
            problems.Set(new(
                kind, $"The store of {replica.Name} uses {100 * usedBytes / Math.Max(1, quotaBytes)}% of its {quota}.",
                $"Delete keys, or raise {setting} on all members."));
    }
}
