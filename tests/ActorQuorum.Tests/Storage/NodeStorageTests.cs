using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Snapshots;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Storage;

/// <summary>Tests recovery from a snapshot and the log entries that follow it.</summary>
[Trait("Row", "RP-8")]
[Trait("Row", "RP-7")]
public sealed class NodeStorageTests
{
    private const string Home = NodeStorageRig.Home;
    private static readonly string SnapshotHome = Path.Combine(Home, "snapshots");

    [Fact]
    public void A_directory_without_a_snapshot_returns_its_whole_log()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(5);
        life.Die();

        life.Start();
        life.Durable.Entries.Count.ShouldBe(5);
        life.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        life.Durable.Base.Index.ShouldBe(0);
    }

    [Fact]
    public void A_start_reads_the_snapshot_and_the_entries_after_it()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(50);
        life.TakeSnapshot();
        life.Write(20);
        life.Compact(trailing: 10);
        life.Die();

        life.Start();
        life.Durable.Snapshot.Index.ShouldBe(50);
        life.Durable.Snapshot.Membership.Encode().ShouldBe(SnapshotRig.Members.Encode());
        life.Durable.Base.ShouldBe(new LogBase(40, 1, IsReset: false));
        life.Durable.Entries.Select(entry => entry.Index).ShouldBe(Enumerable.Range(41, 30).Select(index => (long)index));
        life.Storage.Log.SizeBytes.ShouldBe(disk.FilesUnder(Path.Combine(Home, "log")).Sum(file => file.Length));
    }

    /// <summary>The machine crashes at each step of a run with snapshots, compactions and an installed snapshot.</summary>
    [Fact]
    public void A_crash_at_any_step_loses_nothing_that_was_flushed()
    {
        var deaths = 0;
        for (int steps = 0; ; steps++)
        {
            foreach (CrashMode mode in Enum.GetValues<CrashMode>())
            {
                var disk = new SimulatedDisk((ulong)steps + 1);
                var life = new NodeStorageRig(disk);
                disk.LosePowerAfter(steps);
                bool isDead = !Live(life);
                life.Die(mode);
                life.Start();
                life.CheckNothingIsLost($"{steps} steps, {mode}");
                deaths++;
                if (isDead)
                    continue;
                deaths.ShouldBeGreaterThan(300);
                return;
            }
        }
    }

    [Fact]
    public void A_start_that_crashes_at_any_step_can_be_repeated()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(30);
        life.TakeSnapshot();
        life.Compact(trailing: 3);
        life.Receive(200, isReset: false);
        life.Die();
        IReadOnlyDictionary<string, byte[]> image = disk.Image();
        for (int steps = 0; ; steps++)
        {
            var again = new NodeStorageRig(SimulatedDisk.Restore((ulong)steps, image), life);
            again.Disk.LosePowerAfter(steps);
            bool isStarted = again.TryStart();
            again.Die(CrashMode.Tear);
            again.Start();
            again.Durable.Snapshot.Index.ShouldBe(200);
            again.Durable.Entries.ShouldBeEmpty();
            again.Durable.Base.Index.ShouldBe(200);
            if (isStarted)
                return;
        }
    }

    [Fact]
    public void A_received_snapshot_replaces_a_log_that_ends_before_it()
    {
        var life = new NodeStorageRig(new SimulatedDisk(1));
        life.Write(10);
        life.Receive(200, isReset: false);
        life.Die();

        life.Start();
        life.Durable.Snapshot.Index.ShouldBe(200);
        life.Durable.Base.ShouldBe(new LogBase(200, 3, IsReset: false));
        life.Durable.Entries.ShouldBeEmpty();
        life.Durable.State.Term.ShouldBe(3, "the node's term must be at least the snapshot's term");
        life.Storage.Notes.ShouldContain(note => note.Contains("continues after entry 200"));
        life.Write(3);
        life.Die();
        life.Start();
        life.Durable.Entries.Select(entry => entry.Index).ShouldBe([201, 202, 203]);
    }

    [Fact]
    public void A_log_with_the_last_entry_of_the_snapshot_continues_after_it()
    {
        var life = new NodeStorageRig(new SimulatedDisk(1));
        life.Write(10);
        SnapshotRig.Take(life.Storage.Snapshots!, SnapshotRig.Head(7, term: 1, life.Storage.ClusterId), life.Machine);
        life.Die();
        life.Start();
        life.Durable.Entries.Count.ShouldBe(10);

        // The log has an entry with the same index, but a different term.
        life.Storage.Snapshots!.Newest.ShouldNotBeNull();
        SnapshotRig.Take(life.Storage.Snapshots, SnapshotRig.Head(8, term: 2, life.Storage.ClusterId), life.Machine);
        life.Die();
        life.Start();
        life.Durable.Entries.ShouldBeEmpty();
        life.Durable.Base.Index.ShouldBe(8);
    }

    [Fact]
    public void A_damaged_snapshot_is_skipped_if_the_log_is_complete()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(20);
        life.TakeSnapshot();
        string newest = life.Storage.Snapshots!.Newest!.Path;
        life.Die();
        disk.FlipBit(newest, 150);

        life.Start();
        life.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        life.Durable.Entries.Count.ShouldBe(20);
        life.Storage.Notes.ShouldContain(note => note.Contains("Skipped a damaged snapshot"));
        SnapshotRig.Digest(life.Machine).ShouldBe(SnapshotRig.Digest(new KeyValueStore()), "no data of the snapshot was used");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_a_valid_snapshot_a_compacted_log_is_refused_and_nothing_is_changed(bool isDeleted)
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(50);
        life.TakeSnapshot();
        life.Compact(trailing: 0);
        string newest = life.Storage.Snapshots!.Newest!.Path;
        life.Die();
        life.Start();
        life.Die();
        if (isDeleted)
            disk.Delete(newest);
        else
            disk.FlipBit(newest, 150);
        Dictionary<string, string> before = Image();

        var refusal = Should.Throw<StorageDamagedException>(life.Start);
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
        var life = new NodeStorageRig(disk);
        life.Write(10);
        life.TakeSnapshot();
        life.Write(60);
        life.Die();
        var segments = disk.FilesUnder(Path.Combine(Home, "log"));
        foreach (var segment in segments.Take(segments.Count - 1))
            disk.Delete(segment.Path);

        Should.Throw<StorageDamagedException>(life.Start).Message.ShouldContain("but the newest valid snapshot ends with entry 10");
    }

    [Fact]
    public void A_snapshot_of_another_cluster_is_refused()
    {
        var life = new NodeStorageRig(new SimulatedDisk(1));
        life.Write(5);
        SnapshotRig.Take(life.Storage.Snapshots!, SnapshotRig.Head(4, clusterId: 0xBAD), life.Machine);
        life.Die();

        Should.Throw<DataDirectoryException>(life.Start).Message.ShouldContain("is a snapshot of cluster 0000000000000bad");
    }

    [Fact]
    public void A_misnamed_snapshot_is_skipped()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(20);
        life.TakeSnapshot();
        disk.Rename(life.Storage.Snapshots!.Newest!.Path, life.Storage.Snapshots.PathOf(19));
        life.Die(CrashMode.KeepAll);

        life.Start();
        life.Durable.Snapshot.ShouldBe(SnapshotMetadata.None);
        life.Storage.Notes.ShouldContain(note => note.Contains("its name does not match its content"));
    }

    [Fact]
    public void Old_and_unfinished_snapshots_are_deleted_unless_they_are_being_read()
    {
        var disk = new SimulatedDisk(1);
        var life = new NodeStorageRig(disk);
        life.Write(10);
        life.TakeSnapshot();
        SnapshotFiles snapshots = life.Storage.Snapshots!;
        SnapshotFile first = snapshots.Newest!;
        using IFile reading = snapshots.Open(first);
        life.Write(10);
        life.TakeSnapshot();
        Names().ShouldBe([first.Path, snapshots.Newest!.Path]);

        snapshots.Release(first);
        snapshots.DeleteOlder();
        Names().ShouldBe([snapshots.Newest.Path]);

        disk.Open(snapshots.PathOf(99) + ".tmp", create: true).Dispose();
        life.Die(CrashMode.KeepAll);
        life.Start();
        Names().ShouldBe([snapshots.Newest.Path]);

        IEnumerable<string> Names() => disk.FilesUnder(SnapshotHome).Select(file => file.Path);
    }

    private static bool Live(NodeStorageRig life)
    {
        try
        {
            life.Write(12);
            life.TakeSnapshot();
            life.Compact(trailing: 2);
            life.Write(12);
            life.Write(3);
            life.TakeSnapshot();
            life.Compact(trailing: 5);
            life.Write(2);
            life.Receive(60, isReset: true);
            life.Write(9);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
