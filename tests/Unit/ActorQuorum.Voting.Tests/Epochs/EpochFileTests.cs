using System.Text;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Voting.Epochs;

namespace ActorQuorum.Voting.Tests.Epochs;

[Trait("Row", "QC-14")]
public sealed class EpochFileTests
{
    private const string Home = "data";
    private const ulong Cluster = 0xC1;
    private static readonly string Epoch = Path.Combine(Home, "epoch");
    private static readonly VotingEpoch First = new(new FormationId(1_700_000_000_000, 0xF00D), 3);
    private static readonly VotingEpoch Second = new(new FormationId(1_700_000_000_001, 0xBEEF), 4);

    [Fact]
    public void A_new_directory_has_no_epoch()
    {
        using var epochFile = EpochFile.Open(new SimulatedDisk(1), Home, Cluster);
        epochFile.Current.ShouldBe(VotingEpoch.None);
    }

    [Fact]
    public void A_stored_epoch_survives_a_crash()
    {
        var disk = new SimulatedDisk(1);
        using (var first = EpochFile.Open(disk, Home, Cluster)) first.Save(First);
        disk.Crash(CrashMode.LoseUnsynced);
        using var second = EpochFile.Open(disk, Home, Cluster);
        second.Current.ShouldBe(First);
    }

    [Fact]
    public void The_file_is_readable_text()
    {
        var disk = new SimulatedDisk(1);
        using var epochFile = EpochFile.Open(disk, Home, Cluster);
        epochFile.Save(First);
        Encoding.UTF8.GetString(disk.Bytes(Epoch)).ShouldStartWith(
            "actorquorum-epoch 1\ncluster 00000000000000c1\nformation 000000000000f00d\nfounded 1700000000000\ncounter 3\nchecksum ");
    }

    [Fact]
    public void A_crash_at_any_step_leaves_the_old_epoch_or_the_new_one()
    {
        var seen = new HashSet<VotingEpoch>();
        foreach (var mode in Enum.GetValues<CrashMode>())
        {
            for (var steps = 0; steps < 20; steps++)
            {
                for (ulong seed = 1; seed <= 5; seed++) seen.Add(AfterPowerLoss(seed, steps, mode));
            }
        }

        seen.ShouldBe([First, Second], ignoreOrder: true);
    }

    [Fact]
    public void All_writes_fail_after_the_first_failure()
    {
        var disk = new SimulatedDisk(1);
        using var epochFile = EpochFile.Open(disk, Home, Cluster);
        disk.FailNextFlush();
        Should.Throw<IOException>(() => epochFile.Save(First));
        disk.CancelFaults();
        Should.Throw<IOException>(() => epochFile.Save(Second)).Message.ShouldContain("an earlier write failed");
        epochFile.Current.ShouldBe(VotingEpoch.None);
    }

    [Fact]
    public void A_directory_that_is_in_use_or_belongs_to_another_cluster_is_rejected()
    {
        var disk = new SimulatedDisk(1);
        using (var first = EpochFile.Open(disk, Home, Cluster))
        {
            first.Save(First);
            Should.Throw<DataDirectoryException>(() => EpochFile.Open(disk, Home, Cluster)).Message.ShouldContain("in use");
        }

        Should.Throw<DataDirectoryException>(() => EpochFile.Open(disk, Home, 0xC2)).Message.ShouldContain("cluster 00000000000000c1");
        EpochFile.Open(disk, Home, Cluster).Dispose();
    }

    [Fact]
    public void Any_corruption_is_reported_with_recovery_instructions()
    {
        var disk = new SimulatedDisk(1);
        using (var first = EpochFile.Open(disk, Home, Cluster)) first.Save(First);
        for (var offset = 0; offset < disk.Bytes(Epoch).Length; offset++)
        {
            disk.FlipBit(Epoch, offset);
            Should.Throw<DataDirectoryException>(() => EpochFile.Open(disk, Home, Cluster))
                .Message.ShouldContain("Restore it from a backup");
            disk.FlipBit(Epoch, offset);
        }

        disk.Truncate(Epoch, 10);
        Should.Throw<DataDirectoryException>(() => EpochFile.Open(disk, Home, Cluster));
    }

    private static VotingEpoch AfterPowerLoss(ulong seed, int steps, CrashMode mode)
    {
        var disk = new SimulatedDisk(seed);
        var before = EpochFile.Open(disk, Home, Cluster);
        before.Save(First);
        disk.LosePowerAfter(steps);
        try
        {
            before.Save(Second);
        }
        catch (IOException)
        {
            // The power has failed.
        }

        disk.Crash(mode);
        disk.CancelFaults();
        using var after = EpochFile.Open(disk, Home, Cluster);
        return after.Current;
    }
}
