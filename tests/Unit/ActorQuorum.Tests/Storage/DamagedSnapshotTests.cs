using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>
/// A snapshot that is truncated at any byte or has any bit flipped is reported with its file and offset. Nothing on disk is
/// changed.
/// </summary>
[Trait("Row", "RP-8")]
public sealed class DamagedSnapshotTests
{
    private const string Home = "data";
    private const string Backup = "backup/a.snap";
    private static readonly string s_newest = Path.Combine(Home, "snapshots", "0000000000000009.snap");
    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", DataDirectory = Home, ClusterName = "c", Members = [new("n1", "h1:1", "h1:2")],
        Log = new() { SegmentSizeBytes = 65_536 },
    };

    [Fact]
    public void A_damaged_backup_is_not_restored()
    {
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, Backup, SnapshotFixture.Head(9), SnapshotFixture.Store(5));
        Restore(disk);
        disk.List(Home).ShouldContain(IdentityFile.Name, "the undamaged backup is restored");
        ForEachDamage(disk.Bytes(Backup), (damaged, description) =>
        {
            var target = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [Backup] = damaged });
            var refusal = Should.Throw<SnapshotDamagedException>(() => Restore(target), description);
            refusal.Message.ShouldStartWith($"The snapshot {Backup} is corrupt at offset {refusal.Offset}: ");
            refusal.Offset.ShouldBeInRange(0, disk.Bytes(Backup).Length);
            target.Image().Keys.ShouldBe([Backup], description);
        });
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_node_that_needs_the_snapshot_does_not_start()
    {
        var image = CreateNodeImage(isCompacted: true);
        ForEachDamage(image[s_newest], (damaged, description) =>
        {
            var disk = CreateDisk(image, damaged);
            var refusal = Should.Throw<StorageDamagedException>(() => Start(disk, out _), description);
            refusal.Message.ShouldContain($"{s_newest} at offset {refusal.Offset}: ");
            refusal.Message.ShouldContain("; and the log starts after entry 9, but no valid snapshot contains the earlier ones");
            Content(disk).ShouldBe(Content(CreateDisk(image, damaged)), description);
        }, withHash: false);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_node_with_a_complete_log_starts_without_the_snapshot()
    {
        var image = CreateNodeImage(isCompacted: false);
        ForEachDamage(image[s_newest], (damaged, description) =>
        {
            using var storage = Start(CreateDisk(image, damaged), out var machine);
            storage.Durable.Snapshot.ShouldBe(SnapshotMetadata.None, description);
            storage.Durable.Entries.Count.ShouldBe(9, description);
            SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(new KeyValueStore()), "no data of the snapshot was used");
            machine.Revision.ShouldBe(new KeyValueStore().Revision, description);
            storage.Notes.ShouldContain(note => note.Contains($"{s_newest} is corrupt at offset", StringComparison.Ordinal), description);
            storage.Notes.ShouldContain(note => note.Contains("Skipped a corrupt snapshot", StringComparison.Ordinal), description);
            storage.Log.Dispose();
        }, withHash: false);
    }

    /// <summary>Damaging the trailing hash is optional, because a node does not verify it at startup.</summary>
    private static void ForEachDamage(byte[] whole, Action<byte[], string> check, bool withHash = true)
    {
        for (var length = 0; length < whole.Length; length++) check(whole[..length], $"truncated to {length} bytes");
        for (var at = 0; at < whole.Length - (withHash ? 0 : SnapshotFormat.HashBytes); at++)
        {
            var flipped = whole.ToArray();
            flipped[at] ^= (byte)(1 << (at % 8));
            check(flipped, $"a flipped bit in byte {at}");
        }
    }

    private static void Restore(SimulatedDisk disk) => new SnapshotRestore(disk, s_options, () => 0x444).RestoreAlone(
        disk.Open(Backup, create: false), Backup, () => 0xCAFE, DateTimeOffset.UnixEpoch);

    /// <summary>The files of a node after nine entries and a snapshot of them.</summary>
    private static IReadOnlyDictionary<string, byte[]> CreateNodeImage(bool isCompacted)
    {
        var disk = new SimulatedDisk(1);
        using (var storage = Start(disk, out var machine))
        {
            var state = new HardState(1, new MemberId(7), true, []);
            storage.Log.Write([new PersistRequest(0, state, 0, [.. Enumerable.Range(1, 9).Select(CreateEntry)], 9, 0, 0, [])]);
            foreach (var index in Enumerable.Range(1, 9)) machine.Apply(index, CreateEntry(index).Payload);
            SnapshotFixture.Take(storage.Snapshots!, SnapshotFixture.Head(9, term: 1), machine);
            if (isCompacted)
                storage.Log.Write([new PersistRequest(0, null, 0, [], 9, 0, 0, []) { Base = new LogBase(9, 1, IsReset: false) }]);
            storage.Log.Flush();
            storage.Log.Close();
        }

        return disk.Image();
    }

    private static Entry CreateEntry(int index) => new(index, 1, EntryKind.Command, SnapshotFixture.Put($"key{index}", "value"));

    private static LiveStorage Start(SimulatedDisk disk, out KeyValueStore machine)
    {
        machine = new KeyValueStore();
        var directory = DataDirectory.Open(disk, Home, SnapshotFixture.ClusterId, new MemberId(0xA1), "n1", () => 0xABC);
        try
        {
            return LiveStorage.Open(disk, directory, new() { SegmentSizeBytes = 65_536 }, machine);
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    private static SimulatedDisk CreateDisk(IReadOnlyDictionary<string, byte[]> image, byte[] newest) =>
        SimulatedDisk.Restore(1, new Dictionary<string, byte[]>(image) { [s_newest] = newest });

    private static Dictionary<string, string> Content(SimulatedDisk disk) => disk.Image()
        .Where(file => !file.Key.EndsWith("holder", StringComparison.Ordinal))
        .ToDictionary(file => file.Key, file => Convert.ToHexString(file.Value));
}
