using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Admission control for Akka.Persistence on the leader. It rejects new events and snapshots before the store is full, so that a growing
/// journal always leaves space for leases and locks. Journal writes stop at 70 % of a storage quota, 90 % of the key limit, or about 90 %
/// of the smallest disk. Part of <see cref="SpaceAlarms"/>.
/// </summary>
internal sealed class PersistenceQuota(
    BackgroundTaskContext context, DiskSpaceAccount? diskSpace, ProblemRegistry problems, DiskLimits disks)
{
    /// <summary>
    /// The percentage of each quota that live data may reach. It is below the 75 % at which early compaction starts, so that compaction has
    /// some headroom.
    /// </summary>
    private const int LiveDataPercent = 70;

    /// <summary>
    /// A tenth of the disk limit is reserved for keys outside journals. Members warn at 80 % of the limit, so the warning comes before
    /// journal writes stop.
    /// </summary>
    private const int ReservedDiskDivisor = 10;

    /// <summary>
    /// The minimum size of that reserve. MVCC history is compacted for lack of disk space only once it is large, so the reserve must be
    /// able to hold that much history.
    /// </summary>
    private const long MinReservedDiskBytes = 48 << 20;

    private const int MaxKeys = SpaceAlarms.MaxKeys / 10 * 9;

    /// <summary>
    /// When an event is deleted before a projection (a reader that builds a read model) has read it, the store keeps a copy for that
    /// projection. Such copies may fill each quota up to this percentage. It is slightly above <see cref="LiveDataPercent"/>, so that a
    /// full journal still has space for the few copies that a delete needs.
    /// </summary>
    private const int CopiesPercent = LiveDataPercent + 2;

    /// <summary>
    /// The log index expected for the last command that <see cref="Stamp"/> has completed. It is used to count the commands that are not
    /// applied yet.
    /// </summary>
    private long _lastIndex;

    /// <summary>The reason why journal writes are rejected. <see cref="Describe"/> has the meaning of each value.</summary>
    private enum Cause
    {
        None,
        LowDisk,
        KeyQuota,
        StoreQuota,
        KeyCount,
        Disk,
        DiskWithHistory,
    }

    /// <summary>The space on the smallest disk that is reserved for keys outside journals. It is at most half of the disk.</summary>
    private long ReservedDiskBytes =>
        Math.Min(Math.Max(disks.LimitBytes / ReservedDiskDivisor, MinReservedDiskBytes), disks.LimitBytes / 2);

    /// <summary>
    /// Rejects or delays a command that adds data to a journal while space is low. The command is decoded only in that case.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="isFreeing">Whether a compaction is about to free the history.</param>
    public Hold? Admit(ReadOnlyMemory<byte> command, bool isFreeing)
    {
        var cause = FindCause();
        if (cause == Cause.None || !GrowsJournal(command)) return null;
        var reason = Describe(cause);
        var canWait = cause == Cause.DiskWithHistory && isFreeing;
        if (!canWait)
            problems.Set(new(
                ProblemKind.JournalFull, $"The leader {context.Name} rejects events and snapshots, because {reason}.",
                "Delete events or snapshots, raise the quota that is full, or enlarge the disk. "
                + "If deletes free nothing, `aq journal projections` shows which projection retains the events."));
        return new(QuorumError.NoSpace, reason, canWait);
    }

    /// <summary>
    /// Writes into a journal command how many bytes it may use for copies of deleted events (see <see cref="CopiesPercent"/>). The
    /// available space is divided among the commands that are not applied yet.
    /// </summary>
    public ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command)
    {
        // The second byte of an encoded command is its kind.
        if (command.Span is not [_, (byte)CommandKind.ChangeJournal, ..]) return command;
        _lastIndex = Math.Max(_lastIndex, context.Replica.Core.LastIndex) + 1;
        var pending = Math.Max(1, _lastIndex - context.State.AppliedIndex);
        return JournalChange.StampAvailableBytes(command, Math.Max(0, GetBytesAvailableForCopies()) / pending);
    }

    /// <summary>Clears the journal-full problem once its cause has ended.</summary>
    public void Update()
    {
        if (context.State.AppliedIndex >= context.Replica.Core.LastIndex) _lastIndex = 0;
        if (!context.IsLeading || FindCause() == Cause.None) problems.Clear(ProblemKind.JournalFull);
    }

    private static long GetPercentOf(MemberLimit quota, int percent = LiveDataPercent) => quota.Bytes / 100 * percent;

    private long GetBytesAvailableForCopies()
    {
        if (FindCause() is Cause.LowDisk or Cause.KeyCount) return 0;
        var sizes = context.State.View.Keys.Sizes;
        var quotaBytes = Math.Min(
            GetPercentOf(disks.Quotas.Keys, CopiesPercent), GetPercentOf(disks.Quotas.Store, CopiesPercent) - sizes.LatestDiskBytes);

        // Copies may use a quarter of the reserved space. History is not counted, because compaction frees it.
        var diskBytes = disks.LimitBytes - (ReservedDiskBytes / 4 * 3) - (context.State.FootprintBytes - sizes.History.Sum);
        return Math.Min(quotaBytes - sizes.LatestBytes, diskBytes);
    }

    private Cause FindCause()
    {
        var index = context.State.View.Keys;
        if (diskSpace is { IsNearReserve: true }) return Cause.LowDisk;
        if (index.Sizes.LatestBytes >= GetPercentOf(disks.Quotas.Keys)) return Cause.KeyQuota;
        if (index.Sizes.LatestBytes + index.Sizes.LatestDiskBytes >= GetPercentOf(disks.Quotas.Store)) return Cause.StoreQuota;
        if (index.Live >= MaxKeys) return Cause.KeyCount;
        var reservedBytes = ReservedDiskBytes;
        if (context.State.FootprintBytes - index.Sizes.History.Sum >= disks.LimitBytes - reservedBytes) return Cause.Disk;

        // The live data fits. Together with its MVCC history, it must still leave a quarter of the reserve free.
        return disks.FootprintBytes >= disks.LimitBytes - (reservedBytes / 4) ? Cause.DiskWithHistory : Cause.None;
    }

    private string Describe(Cause cause)
    {
        const string IsReserved = "is reserved for leases and locks";
        var sizes = context.State.View.Keys.Sizes;
        var disk = $"the space on the disk of {context.NameOf(disks.LimitingMember)}";
        return cause switch
        {
            Cause.LowDisk => $"the disk of {context.Name} has less than twice storage.reserve free, which {IsReserved}",
            Cause.KeyQuota => DescribeQuota(sizes.LatestBytes, "storage.quota", disks.Quotas.Keys),
            Cause.StoreQuota => DescribeQuota(sizes.LatestBytes + sizes.LatestDiskBytes, "storage.disk-quota", disks.Quotas.Store),
            Cause.KeyCount => $"the store has {MaxKeys} keys, and the remaining capacity {IsReserved}",
            Cause.Disk => $"the store needs {context.State.FootprintBytes - sizes.History.Sum} bytes without its history, "
                + $"and {disk} above {disks.LimitBytes - ReservedDiskBytes} {IsReserved}",
            _ => $"the store needs {disks.FootprintBytes} bytes until its history is compacted, and the rest of {disk} {IsReserved}",
        };

        string DescribeQuota(long liveBytes, string setting, MemberLimit quota) => $"the store has {liveBytes} bytes of live data, "
            + $"and {setting} of {context.NameOf(quota.Member)} above {GetPercentOf(quota)} {IsReserved}";
    }

    private static bool GrowsJournal(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out var kind, out var request) && kind switch
        {
            CommandKind.Append => true,
            // Skip parsing if the request does not contain the prefix of journal keys anywhere.
            _ when request.Span.IndexOf(PersistenceKeys.JournalRoot) < 0 => false,
            CommandKind.Put => PutGrowsJournal(request),
            CommandKind.Txn => TxnFields.Parse(request, out var txn) is null && GrowsJournal(txn.Body),
            _ => false,
        };

    private static bool GrowsJournal(TxnBody txn) => GrowsJournal(txn.Success) || GrowsJournal(txn.Failure);

    private static bool GrowsJournal(RepeatedMessages<TxnOperation> operations)
    {
        foreach (var operation in operations)
        {
            if (operation.Kind == TxnOperationKind.Put && PutGrowsJournal(operation.Request)) return true;
            if (operation.Kind == TxnOperationKind.Txn && GrowsJournal(operation.Nested)) return true;
        }

        return false;
    }

    private static bool PutGrowsJournal(ReadOnlyMemory<byte> request) =>
        PutFields.Read(request, out var put) is null && put.Key.Span.StartsWith(PersistenceKeys.JournalRoot);
}
