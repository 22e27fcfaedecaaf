using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Tests recovery from a snapshot and the log entries that follow it.</summary>
[Trait("Row", "RP-8")]
[Trait("Row", "RP-7")]
public sealed class LiveStorageTests
{
    private const string Home = LiveStorageFixture.Home;
    private static readonly string SnapshotHome = Path.Combine(Home, "snapshots");

    [Fact]
    public void A_directory_without_a_snapshot_returns_its_whole_log()
    {
        var disk = new SimulatedDisk(1);
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(5);
        fixture.Crash();

        fixture.Start();
        fixture.Durable.Entries.Count.ShouldBe(5);
        fixture.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        fixture.Durable.Base.Index.ShouldBe(0);
    }

    [Fact]
    public void A_start_reads_the_snapshot_and_the_entries_after_it()
    {
        var disk = new SimulatedDisk(1);
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(50);
        fixture.TakeSnapshot();
        fixture.Write(20);
        fixture.Compact(trailing: 10);
        fixture.Crash();

        fixture.Start();
        fixture.Durable.Snapshot.Index.ShouldBe(50);
        fixture.Durable.Snapshot.Membership.Encode().ShouldBe(SnapshotFixture.Members.Encode());
        fixture.Durable.Base.ShouldBe(new LogBase(40, 1, IsReset: false));
        fixture.Durable.Entries.Select(entry => entry.Index).ShouldBe(Enumerable.Range(41, 30).Select(index => (long)index));
        fixture.Storage.Log.SizeBytes.ShouldBe(disk.FilesUnder(Path.Combine(Home, "log")).Sum(file => file.Length));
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
                var fixture = new LiveStorageFixture(disk);
                disk.LosePowerAfter(steps);
                bool hasCrashed = !TryRunWorkload(fixture);
                fixture.Crash(mode);
                fixture.Start();
                fixture.CheckNothingIsLost($"{steps} steps, {mode}");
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
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(30);
        fixture.TakeSnapshot();
        fixture.Compact(trailing: 3);
        fixture.Receive(200, isReset: false);
        fixture.Crash();
        IReadOnlyDictionary<string, byte[]> image = disk.Image();
        for (int steps = 0; ; steps++)
        {
            var restarted = new LiveStorageFixture(SimulatedDisk.Restore((ulong)steps, image), fixture);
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
        var fixture = new LiveStorageFixture(new SimulatedDisk(1));
        fixture.Write(10);
        fixture.Receive(200, isReset: false);
        fixture.Crash();

        fixture.Start();
        fixture.Durable.Snapshot.Index.ShouldBe(200);
        fixture.Durable.Base.ShouldBe(new LogBase(200, 3, IsReset: false));
        fixture.Durable.Entries.ShouldBeEmpty();
        fixture.Durable.State.Term.ShouldBe(3, "the node's term must be at least the snapshot's term");
        fixture.Storage.Notes.ShouldContain(note => note.Contains("continues after entry 200"));
        fixture.Write(3);
        fixture.Crash();
        fixture.Start();
        fixture.Durable.Entries.Select(entry => entry.Index).ShouldBe([201, 202, 203]);
    }

    [Fact]
    public void A_log_with_the_last_entry_of_the_snapshot_continues_after_it()
    {
        var fixture = new LiveStorageFixture(new SimulatedDisk(1));
        fixture.Write(10);
        SnapshotFixture.Take(fixture.Storage.Snapshots!, SnapshotFixture.Head(7, term: 1, fixture.Storage.ClusterId), fixture.Machine);
        fixture.Crash();
        fixture.Start();
        fixture.Durable.Entries.Count.ShouldBe(10);

        // The log has an entry with the same index, but a different term.
        fixture.Storage.Snapshots!.Newest.ShouldNotBeNull();
        SnapshotFixture.Take(fixture.Storage.Snapshots, SnapshotFixture.Head(8, term: 2, fixture.Storage.ClusterId), fixture.Machine);
        fixture.Crash();
        fixture.Start();
        fixture.Durable.Entries.ShouldBeEmpty();
        fixture.Durable.Base.Index.ShouldBe(8);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_a_valid_snapshot_a_compacted_log_is_refused_and_nothing_is_changed(bool isDeleted)
    {
        var disk = new SimulatedDisk(1);
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(50);
        fixture.TakeSnapshot();
        fixture.Compact(trailing: 0);
        string newest = fixture.Storage.Snapshots!.Newest!.Path;
        fixture.Crash();
        fixture.Start();
        fixture.Crash();
        if (isDeleted)
            disk.Delete(newest);
        else
            disk.FlipBit(newest, 150);
        Dictionary<string, string> before = Image();

        var refusal = Should.Throw<StorageDamagedException>(fixture.Start);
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
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(10);
        fixture.TakeSnapshot();
        fixture.Write(60);
        fixture.Crash();
        var segments = disk.FilesUnder(Path.Combine(Home, "log"));
        foreach (var segment in segments.Take(segments.Count - 1))
            disk.Delete(segment.Path);

        Should.Throw<StorageDamagedException>(fixture.Start).Message.ShouldContain("but the newest valid snapshot ends with entry 10");
    }

    [Fact]
    public void A_snapshot_of_another_cluster_is_refused()
    {
        var fixture = new LiveStorageFixture(new SimulatedDisk(1));
        fixture.Write(5);
        SnapshotFixture.Take(fixture.Storage.Snapshots!, SnapshotFixture.Head(4, clusterId: 0xBAD), fixture.Machine);
        fixture.Crash();

        Should.Throw<DataDirectoryException>(fixture.Start).Message.ShouldContain("is a snapshot of cluster 0000000000000bad");
    }

    [Fact]
    public void A_misnamed_snapshot_is_skipped()
    {
        var disk = new SimulatedDisk(1);
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(20);
        fixture.TakeSnapshot();
        disk.Rename(fixture.Storage.Snapshots!.Newest!.Path, fixture.Storage.Snapshots.GetPath(19));
        fixture.Crash(CrashMode.KeepAll);

        fixture.Start();
        fixture.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        fixture.Storage.Notes.ShouldContain(note => note.Contains("its name does not match its content"));
    }

    [Fact]
    public void Old_and_unfinished_snapshots_are_deleted_unless_they_are_being_read()
    {
        var disk = new SimulatedDisk(1);
        var fixture = new LiveStorageFixture(disk);
        fixture.Write(10);
        fixture.TakeSnapshot();
        SnapshotFiles snapshots = fixture.Storage.Snapshots!;
        SnapshotFile first = snapshots.Newest!;
        using IFile reading = snapshots.Open(first);
        fixture.Write(10);
        fixture.TakeSnapshot();
        Names().ShouldBe([first.Path, snapshots.Newest!.Path]);

        snapshots.Release(first);
        snapshots.DeleteOlder();
        Names().ShouldBe([snapshots.Newest.Path]);

        disk.Open(snapshots.GetPath(99) + ".tmp", create: true).Dispose();
        fixture.Crash(CrashMode.KeepAll);
        fixture.Start();
        Names().ShouldBe([snapshots.Newest.Path]);

        IEnumerable<string> Names() => disk.FilesUnder(SnapshotHome).Select(file => file.Path);
    }

    private static bool TryRunWorkload(LiveStorageFixture fixture)
    {
        try
        {
            fixture.Write(12);
            fixture.TakeSnapshot();
            fixture.Compact(trailing: 2);
            fixture.Write(12);
            fixture.Write(3);
            fixture.TakeSnapshot();
            fixture.Compact(trailing: 5);
            fixture.Write(2);
            fixture.Receive(60, isReset: true);
            fixture.Write(9);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
