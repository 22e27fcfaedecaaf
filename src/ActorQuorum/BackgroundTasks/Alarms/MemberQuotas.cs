using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>A limit on the size of the store, and the member that has it.</summary>
internal readonly record struct MemberLimit(MemberId Member, long Bytes);

/// <summary>
/// Tracks the smallest storage quotas among all members, which arrive in the reports of <see cref="DiskLimits"/>. Any member that reaches
/// its own quota raises the NOSPACE alarm for the cluster, so <see cref="PersistenceQuota"/> keeps Akka.Persistence journals below the
/// smallest quota.
/// </summary>
internal sealed class MemberQuotas(BackgroundTaskContext context, StorageOptions storageOptions, DiskSpaceAccount? diskSpace)
{
    private static readonly MemberLimit s_none = new(MemberId.None, long.MaxValue);

    private MemberLimit _smallestPeerKeyQuota = s_none;
    private MemberLimit _smallestPeerStoreQuota = s_none;

    /// <summary>
    /// The smallest <c>storage.quota</c> that limits the size of all keys. The default quota of a member with a disk is left out, because
    /// it counts only the keys in memory and not those in index files.
    /// </summary>
    public MemberLimit Keys => PickSmaller(context.State.CountsAllKeys ? context.State.QuotaBytes : long.MaxValue, _smallestPeerKeyQuota);

    /// <summary>The smallest <c>storage.disk-quota</c>.</summary>
    public MemberLimit Store => PickSmaller(context.State.DiskQuotaBytes, _smallestPeerStoreQuota);

    /// <summary>Returns the limits that this member reports to the others, or null if it has none.</summary>
    public DiskLimit? CreateReport(long diskLimitBytes)
    {
        // Report the key quota only if it covers all keys: it was set explicitly, or this member has no disk to move keys to.
        var hasKeyQuota = storageOptions.QuotaBytes is not null || diskSpace is null;
        var keyQuotaBytes = hasKeyQuota ? ToReported(context.State.QuotaBytes) : 0;
        var storeQuotaBytes = ToReported(context.State.DiskQuotaBytes);
        if (diskLimitBytes == long.MaxValue && keyQuotaBytes == 0 && storeQuotaBytes == 0) return null;
        return new(Math.Min(diskLimitBytes, DiskLimit.Unlimited)) { KeyQuotaBytes = keyQuotaBytes, StoreQuotaBytes = storeQuotaBytes };
    }

    /// <summary>Recomputes the smallest quotas from the other members' latest reports.</summary>
    public void Update(IEnumerable<(MemberId Member, DiskLimit Report)> reports)
    {
        _smallestPeerKeyQuota = _smallestPeerStoreQuota = s_none;
        foreach (var (member, report) in reports)
        {
            if (IsBelow(report.KeyQuotaBytes, _smallestPeerKeyQuota)) _smallestPeerKeyQuota = new(member, report.KeyQuotaBytes);
            if (IsBelow(report.StoreQuotaBytes, _smallestPeerStoreQuota)) _smallestPeerStoreQuota = new(member, report.StoreQuotaBytes);
        }
    }

    private static bool IsBelow(long reportedBytes, MemberLimit limit) => reportedBytes > 0 && reportedBytes < limit.Bytes;

    /// <summary>A report uses zero for "no quota".</summary>
    private static long ToReported(long quotaBytes) => quotaBytes < DiskLimit.Unlimited ? quotaBytes : 0;

    private MemberLimit PickSmaller(long ownBytes, MemberLimit others) =>
        ownBytes <= others.Bytes ? new(context.Self, ownBytes) : others;
}
