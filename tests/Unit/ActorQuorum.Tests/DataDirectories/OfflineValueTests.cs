using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Offline commands copy large values and commands without loading them all.</summary>
public sealed class OfflineValueTests
{
    private const int Puts = 20;
    private const int LastIndex = Puts + 6;
    private const string Backup = "backup/a.snap";

    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", DataDirectory = "data", ClusterName = "c", Members = [new("n1", "h1:1", "h1:2")],
        Log = new() { InlineBytes = 8, LogMemoryBytes = 1000, ReserveBytes = 0 },
    };

    private static readonly KeyValueStore s_state = SnapshotFixture.Store(Puts, valueBytes: 50);
    private static readonly string s_values = Path.Combine("data", "values");

    private readonly SimulatedDisk _disk = new(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Solo_keeps_values_and_commands_that_it_does_not_load(bool hasValueFiles)
    {
        CreateNode(hasValueFiles, commandBytes: 1 << 20);
        using (var node = OfflineNodeStore.Open(_disk, s_options))
        {
            var stored = node.Read();
            stored.Snapshot.View.Index.All().ShouldAllBe(slot => slot.Newest.Reference != null);
            stored.Durable.Entries.ShouldAllBe(entry => entry.Payload.IsEmpty);
            (_disk.FilesUnder(s_values).Count > 0).ShouldBe(hasValueFiles);
            node.MakeSolo(stored, () => 2, () => 3, DateTimeOffset.UnixEpoch);
        }

        _disk.FilesUnder(s_values).ShouldBeEmpty();
        using var storage = Open(out var store);
        SnapshotFixture.Digest(store).ShouldBe(SnapshotFixture.Digest(s_state));
        storage.ReadEntries(Puts).SkipLast(OfflineNodeStore.BootstrapEntries).Select(entry => Crc32C.Append(0, entry.Payload.Span))
            .ShouldBe(CreateEntries(1 << 20).Select(entry => Crc32C.Append(0, entry.Payload.Span)));
    }

    [Fact]
    public void Solo_on_a_full_disk_changes_nothing()
    {
        CreateNode(hasValueFiles: true, commandBytes: 100);
        using var node = OfflineNodeStore.Open(_disk, s_options);
        var stored = node.Read();
        var before = _disk.Image().Select(file => (file.Key, file.Value.Length)).ToArray();
        _disk.CapacityBytes = _disk.UsedBytes + 1000;

        Should.Throw<DataDirectoryException>(() => node.MakeSolo(stored, () => 2, () => 3, DateTimeOffset.UnixEpoch))
            .Message.ShouldContain("The disk is full");

        _disk.Image().Select(file => (file.Key, file.Value.Length)).ShouldBe(before);
    }

    [Theory]
    [InlineData(FeatureLevel.Initial)]
    [InlineData(FeatureLevel.Current)]
    public void A_restore_needs_room_for_one_copy_of_the_values_and_has_the_current_level(int level)
    {
        const int ValueBytes = 10_000;
        var state = SnapshotFixture.Store(Puts, ValueBytes);
        state.RaiseLevel(Puts, level);
        SnapshotFixture.Write(_disk, Backup, SnapshotFixture.Head(Puts), state);
        state.RaiseLevel(Puts, FeatureLevel.Current);
        _disk.CapacityBytes = _disk.UsedBytes / 10 * 22;
        var options = s_options with { Log = s_options.Log with { ReserveBytes = 0 } };
        var restore = new SnapshotRestore(_disk, options, () => 1);

        restore.RestoreAlone(_disk.OpenRead(Backup), Backup, () => 7, DateTimeOffset.UnixEpoch);

        var store = new KeyValueStore();
        using var storage = LiveStorage.Open(_disk, options, ClusterIdentity.Create(options), () => 1, store);
        store.View.Index.All().ShouldAllBe(slot => slot.Newest.Reference != null);
        SnapshotFixture.Digest(store).ShouldBe(SnapshotFixture.Digest(state));
    }

    [Fact]
    public void Value_files_without_an_identity_count_as_data()
    {
        _disk.CreateDirectory(s_values);
        _disk.Open(Path.Combine(s_values, "0000000001.val"), create: true).Dispose();

        Should.Throw<DataDirectoryException>(() => Open(out _)).Message.ShouldContain("has data in values, but no identity");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(37)]
    [InlineData(SnapshotFormat.BlockBytes)]
    public void The_values_of_a_backup_stay_in_its_file(int blockBytes)
    {
        SnapshotFixture.Write(_disk, Backup, SnapshotFixture.Head(Puts), s_state, blockBytes);

        using var backup = BackupFile.Read(_disk, _disk.OpenRead(Backup), Backup, inlineBytes: 8);

        backup.Store.View.Index.All().ShouldAllBe(slot => slot.Newest.Reference != null);
        SnapshotFixture.Digest(backup.Store).ShouldBe(SnapshotFixture.Digest(s_state));
        foreach (var at in Enumerable.Range(0, _disk.Bytes(Backup).Length)) _disk.FlipBit(Backup, at);
        Should.Throw<SnapshotRefusedException>(() => SnapshotFixture.Digest(backup.Store)).Message.ShouldContain("has changed");
    }

    private static IEnumerable<Entry> CreateEntries(int commandBytes) => Enumerable.Range(Puts + 1, LastIndex - Puts)
        .Select(index => new Entry(index, 3, EntryKind.Command, SnapshotFixture.Put($"key{index}", new string('v', commandBytes))));

    private LiveStorage Open(out KeyValueStore store) =>
        LiveStorage.Open(_disk, s_options, ClusterIdentity.Create(s_options), () => 1, store = new());

    private void CreateNode(bool hasValueFiles, int commandBytes)
    {
        SnapshotHeader head;
        using (var storage = Open(out _))
        {
            SnapshotFixture.Take(storage.Snapshots!, head = SnapshotFixture.Head(Puts, clusterId: storage.ClusterId), s_state);
            var state = HardState.Initial with { Term = 3 };
            storage.Log.Write(
                [new PersistRequest(0, state, 0, [.. CreateEntries(commandBytes)], LastIndex, 0, 0, []) { Base = new(Puts, 3, true) }]);
            storage.Log.Close();
        }

        if (!hasValueFiles) return;
        using var started = Open(out var store);
        using (var writer = started.Snapshots!.Begin(head = head with { HasReferences = true }))
        using (var capture = store.Files.Capture())
        {
            var references = new ReferenceWriter(writer);
            capture.WriteNext(references, 1 << 20).ShouldBeFalse();
            references.Complete();
            writer.Complete();
        }

        _disk.Rename(started.Snapshots.GetTempPath(Puts), started.Snapshots.GetPath(Puts));
        started.Log.Close();
    }
}
