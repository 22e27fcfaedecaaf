using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Durability;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Tests recovery from a snapshot and the log entries that follow it.</summary>
[Trait("Row", "RP-8")]
[Trait("Row", "RP-7")]
public sealed class LiveStorageTests
{
    private const string Home = LiveStorageRig.Home;
    private static readonly string SnapshotHome = Path.Combine(Home, "snapshots");

    [Fact]
    public void A_directory_without_a_snapshot_returns_its_whole_log()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(5);
        rig.Crash();

        rig.Start();
        rig.Durable.Entries.Count.ShouldBe(5);
        rig.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        rig.Durable.Base.Index.ShouldBe(0);
    }

    [Fact]
    public void A_start_reads_the_snapshot_and_the_entries_after_it()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(50);
        rig.TakeSnapshot();
        rig.Write(20);
        rig.Compact(trailing: 10);
        rig.Crash();

        rig.Start();
        rig.Durable.Snapshot.Index.ShouldBe(50);
        rig.Durable.Snapshot.Membership.Encode().ShouldBe(SnapshotRig.Members.Encode());
        rig.Durable.Base.ShouldBe(new LogBase(40, 1, IsReset: false));
        rig.Durable.Entries.Select(entry => entry.Index).ShouldBe(Enumerable.Range(41, 30).Select(index => (long)index));
        rig.Storage.Log.SizeBytes.ShouldBe(disk.FilesUnder(Path.Combine(Home, "log")).Sum(file => file.Length));
    }

    /// <summary>The machine crashes at each step of a run with snapshots, compactions and an installed snapshot.</summary>
    [Fact]
    [Trait("Length", "long")]
    public void A_crash_at_any_step_loses_nothing_that_was_flushed()
    {
        var crashes = 0;
        for (int steps = 0; ; steps++)
        {
            foreach (CrashMode mode in Enum.GetValues<CrashMode>())
            {
                var disk = new SimulatedDisk((ulong)steps + 1);
                var rig = new LiveStorageRig(disk);
                disk.LosePowerAfter(steps);
                bool hasCrashed = !TryRunWorkload(rig);
                rig.Crash(mode);
                rig.Start();
                rig.CheckNothingIsLost($"{steps} steps, {mode}");
                crashes++;
                if (hasCrashed)
                    continue;
                crashes.ShouldBeGreaterThan(300);
                return;
            }
        }
    }

    [Fact]
    public void A_start_that_crashes_at_any_step_can_be_repeated()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(30);
        rig.TakeSnapshot();
        rig.Compact(trailing: 3);
        rig.Receive(200, isReset: false);
        rig.Crash();
        IReadOnlyDictionary<string, byte[]> image = disk.Image();
        for (int steps = 0; ; steps++)
        {
            var restarted = new LiveStorageRig(SimulatedDisk.Restore((ulong)steps, image), rig);
            restarted.Disk.LosePowerAfter(steps);
            bool isStarted = restarted.TryStart();
            restarted.Crash(CrashMode.Tear);
            restarted.Start();
            restarted.Durable.Snapshot.Index.ShouldBe(200);
            restarted.Durable.Entries.ShouldBeEmpty();
            restarted.Durable.Base.Index.ShouldBe(200);
            if (isStarted)
                return;
        }
    }

    [Fact]
    public void A_received_snapshot_replaces_a_log_that_ends_before_it()
    {
        var rig = new LiveStorageRig(new SimulatedDisk(1));
        rig.Write(10);
        rig.Receive(200, isReset: false);
        rig.Crash();

        rig.Start();
        rig.Durable.Snapshot.Index.ShouldBe(200);
        rig.Durable.Base.ShouldBe(new LogBase(200, 3, IsReset: false));
        rig.Durable.Entries.ShouldBeEmpty();
        rig.Durable.State.Term.ShouldBe(3, "the node's term must be at least the snapshot's term");
        rig.Storage.Notes.ShouldContain(note => note.Contains("continues after entry 200"));
        rig.Write(3);
        rig.Crash();
        rig.Start();
        rig.Durable.Entries.Select(entry => entry.Index).ShouldBe([201, 202, 203]);
    }

    [Fact]
    public void A_log_with_the_last_entry_of_the_snapshot_continues_after_it()
    {
        var rig = new LiveStorageRig(new SimulatedDisk(1));
        rig.Write(10);
        SnapshotRig.Take(rig.Storage.Snapshots!, SnapshotRig.Head(7, term: 1, rig.Storage.ClusterId), rig.Machine);
        rig.Crash();
        rig.Start();
        rig.Durable.Entries.Count.ShouldBe(10);

        // The log has an entry with the same index, but a different term.
        rig.Storage.Snapshots!.Newest.ShouldNotBeNull();
        SnapshotRig.Take(rig.Storage.Snapshots, SnapshotRig.Head(8, term: 2, rig.Storage.ClusterId), rig.Machine);
        rig.Crash();
        rig.Start();
        rig.Durable.Entries.ShouldBeEmpty();
        rig.Durable.Base.Index.ShouldBe(8);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_a_valid_snapshot_a_compacted_log_is_refused_and_nothing_is_changed(bool isDeleted)
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(50);
        rig.TakeSnapshot();
        rig.Compact(trailing: 0);
        string newest = rig.Storage.Snapshots!.Newest!.Path;
        rig.Crash();
        rig.Start();
        rig.Crash();
        if (isDeleted)
            disk.Delete(newest);
        else
            disk.FlipBit(newest, 150);
        Dictionary<string, string> before = Image();

        var refusal = Should.Throw<StorageDamagedException>(rig.Start);
        refusal.File.ShouldBe(newest);
        refusal.Message.ShouldContain("the log starts after entry 50, but no valid snapshot contains the earlier ones");
        refusal.Message.Contains("the checksum of", StringComparison.Ordinal)
            .ShouldBe(!isDeleted, "the error says what is wrong with the snapshot");
        Image().ShouldBe(before);

        Dictionary<string, string> Image() => disk.Image().Where(file => !file.Key.EndsWith("holder", StringComparison.Ordinal))
            .ToDictionary(file => file.Key, file => Convert.ToHexString(file.Value));
    }

    [Fact]
    public void A_missing_segment_is_detected_even_if_there_is_a_snapshot()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(10);
        rig.TakeSnapshot();
        rig.Write(60);
        rig.Crash();
        var segments = disk.FilesUnder(Path.Combine(Home, "log"));
        foreach (var segment in segments.Take(segments.Count - 1))
            disk.Delete(segment.Path);

        Should.Throw<StorageDamagedException>(rig.Start).Message.ShouldContain("but the newest valid snapshot ends with entry 10");
    }

    [Fact]
    public void A_snapshot_of_another_cluster_is_refused()
    {
        var rig = new LiveStorageRig(new SimulatedDisk(1));
        rig.Write(5);
        SnapshotRig.Take(rig.Storage.Snapshots!, SnapshotRig.Head(4, clusterId: 0xBAD), rig.Machine);
        rig.Crash();

        Should.Throw<DataDirectoryException>(rig.Start).Message.ShouldContain("is a snapshot of cluster 0000000000000bad");
    }

    [Fact]
    public void A_misnamed_snapshot_is_skipped()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(20);
        rig.TakeSnapshot();
        disk.Rename(rig.Storage.Snapshots!.Newest!.Path, rig.Storage.Snapshots.GetPath(19));
        rig.Crash(CrashMode.KeepAll);

        rig.Start();
        rig.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        rig.Storage.Notes.ShouldContain(note => note.Contains("its name does not match its content"));
    }

    [Fact]
    public void Old_and_unfinished_snapshots_are_deleted_unless_they_are_being_read()
    {
        var disk = new SimulatedDisk(1);
        var rig = new LiveStorageRig(disk);
        rig.Write(10);
        rig.TakeSnapshot();
        SnapshotFiles snapshots = rig.Storage.Snapshots!;
        SnapshotFile first = snapshots.Newest!;
        using IFile reading = snapshots.Open(first);
        rig.Write(10);
        rig.TakeSnapshot();
        Names().ShouldBe([first.Path, snapshots.Newest!.Path]);

        snapshots.Release(first);
        snapshots.DeleteOlder();
        Names().ShouldBe([snapshots.Newest.Path]);

        disk.Open(snapshots.GetPath(99) + ".tmp", create: true).Dispose();
        rig.Crash(CrashMode.KeepAll);
        rig.Start();
        Names().ShouldBe([snapshots.Newest.Path]);

        IEnumerable<string> Names() => disk.FilesUnder(SnapshotHome).Select(file => file.Path);
    }

    private static bool TryRunWorkload(LiveStorageRig rig)
    {
        try
        {
            rig.Write(12);
            rig.TakeSnapshot();
            rig.Compact(trailing: 2);
            rig.Write(12);
            rig.Write(3);
            rig.TakeSnapshot();
            rig.Compact(trailing: 5);
            rig.Write(2);
            rig.Receive(60, isReset: true);
            rig.Write(9);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
