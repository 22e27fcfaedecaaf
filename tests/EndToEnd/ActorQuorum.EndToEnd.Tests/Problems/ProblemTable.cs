using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.EndToEnd.Tests.Problems.Scenarios;
using static ActorQuorum.Replicas.ProblemKind;

namespace ActorQuorum.EndToEnd.Tests.Problems;

/// <summary>Each kind of problem, its cause, and the words of its remedy that end it. The slowest rows come first.</summary>
internal static class ProblemTable
{
    public static IReadOnlyList<ProblemRow> Rows { get; } =
    [
        new(ProcessorChanged, Handlers.ReplayWithOtherHandlerAsync, "Compare the keys with a backup"),
        new(UpgradeUnfinished, Members.RunOlderReleaseAsync, "Finish the upgrade") { IsLong = true },
        new(FollowersBehind, Disks.HangFollowerAndAskLeaderAsync, "check that member's log, disk"),
        new(ApplyingBehind, Disks.HangFollowerAsync, "check that member's log, disk") { With = DiskHung },
        new(SlowFlushes, Disks.SlowDownFlushesAsync, "Give the data directory a faster disk"),
        new(DiskHung, Disks.HangFollowerAsync, "Check that disk"),
        new(SlowDisk, Disks.SlowDownLeaderAsync, "Check that disk") { With = Withdrawn },
        new(IndexBacklog, Disks.SlowDownIndexFilesAsync, "use a faster disk"),
        new(DiskFull, Disks.FillLeaderAsync, "Remove other files from that disk") { With = Withdrawn },
        new(Withdrawn, Disks.FillLeaderAsync, "Resolve that problem"),
        new(CannotCatchUp, Disks.FillWhileBehindAsync, "Free up space on its disk"),
        new(UpkeepBlocked, Disks.FillBeforeSnapshotAsync, "Remove other files from the disk"),
        new(DiskNearlyFull, Disks.FillOnlyMember(freeMiB: 100), "remove other files from the disk"),
        new(SmallDisk, Disks.FillOnlyMember(freeMiB: 400), "Free some space"),

        new(OtherCluster, Directories.SplitOffAsync, "remove this member from that cluster"),
        new(CopiedDirectory, Directories.CopyWhileVoterIsDownAsync, "start all members") { With = NoLeader },
        new(NoLeader, Directories.CopyWhileVoterIsDownAsync, "Start all voters"),
        new(OutdatedDirectory, Directories.RollBackAsync, "copy the leader's data automatically, if the others have a majority"),
        new(CannotVote, Directories.LoseWhileVoterIsDownAsync, "Start the other members"),

        new(Starting, Members.StartAloneWithLongLogAsync, "a majority of the members is running"),
        new(NoQuorum, Members.StopFollowers(2), "Start the missing members"),
        new(MemberUnreachable, Members.StopFollowers(1), "Start that member"),
        new(NoSpareVoter, Members.StopFollowers(1), "Bring the other voters back"),
        new(Removed, Members.RemoveAsync, "add it to the cluster again"),
        new(ClocksDiffer, Members.SetClockAheadAsync, "Synchronize the clocks"),

        new(BackupOverdue, Backups.BlockDirectoryAsync, "Make backup.directory writable"),
        new(BackupsEnded, Backups.RemoveTheirMemberAsync, "Set backup.directory on a member, and restart that member"),
        new(BackupsOfOtherData, Backups.LoseAllDataAsync, "restore that file with `aq snapshot restore`"),
        new(CertificateExpiring, TlsFiles.InstallShortCertificateAsync, "with a renewed certificate"),
        new(TlsFilesUnusable, TlsFiles.TruncateKeyAsync, "Put a complete and usable file there"),
        new(RemoteClientsRejected, Members.ListenWithoutProtectionAsync, "set server.insecure = true"),

        new(LostValues, Damage.FlipBitInValueFileAsync, "discard them"),
        new(DamagedIndex, Damage.FlipBitInIndexFileAsync, "save the readable keys with `aq recover`"),
        new(StateDiffers, Damage.AddKeyInMemoryAsync, "Start any member that is down"),
        new(Corrupt, Damage.FlipBitInMemoryAsync, "Save a backup from each member, and restore the best one"),

        new(ProcessorDiffers, Handlers.ReadOwnNameAsync, "make the handler deterministic"),
        new(ProcessorHangs, Handlers.HangAsync, "Fix the handler, and restart the member"),
        new(ProcessorCrashed, Handlers.EndProcessAsync, "find the cause in its last output, and fix the handler"),

        new(MemoryNearlyFull, Limits.ConnectToSmallHeapAsync, "Let clients share connections"),
        new(DescriptorsNearlyUsed, Limits.ConnectNearFileLimitAsync, "Close unused client connections"),
        new(FewDescriptors, Limits.AllowFewDescriptorsAsync, "Raise its limit"),
        new(StoreNearMemoryQuota, Limits.ApproachMemoryQuotaAsync, "Delete keys"),
        new(StoreNearDiskQuota, Limits.FillDiskQuota(percent: 95), "Delete keys"),
        new(NoSpace, Limits.FillDiskQuota(percent: 110), "Delete keys"),
        new(JournalFull, Limits.FillJournalAsync, "raise the quota that is full"),
    ];
}
