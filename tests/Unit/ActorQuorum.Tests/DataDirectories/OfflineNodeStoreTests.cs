using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Offline commands change a stopped node's data directory atomically.</summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class OfflineNodeStoreTests
{
    private const string Home = "data";
    private const int SegmentBytes = 65_536;

    /// <summary>How much the term rises if the clock shows 1970.</summary>
    private const long TermSkip = 1_000_000_000;
    internal static readonly NodeOptions s_options = new()
    {
        Name = "n1",
        DataDirectory = Home,
        ClusterName = "c",
        Members = [new("n1", "h1:1", "h1:2"), new("n2", "h2:1", "h2:2"), new("n3", "h3:1", "h3:2")],
        Log = new() { SegmentSizeBytes = SegmentBytes },
    };

    private static readonly ClusterIdentity s_configured = ClusterIdentity.Create(s_options);

    [Fact]
    public void A_solo_node_keeps_only_its_data()
    {
        SimulatedDisk disk = CreateDisk();
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
        {
            OfflineNodeStore.StoredState stored = node.Read();
            (stored.LastIndex, stored.LastTerm, stored.CommittedIndex, stored.Term).ShouldBe((9, 4, 5, 6));
            IdentityFile identity = node.MakeSolo(stored, () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);
            (identity.ClusterId, identity.Incarnation, identity.ConfiguredClusterId, identity.Era)
                .ShouldBe((0xA10E_005010UL, 0x222UL, s_configured.ClusterId, 1));
        }

        using LiveStorage storage = Open(disk, out KeyValueStore machine);
        storage.Dispose();
        storage.ClusterId.ShouldBe(0xA10E_005010UL);
        storage.Incarnation.ShouldBe(0x222UL);
        (storage.Durable.State.Term, storage.Durable.State.Vote, storage.Durable.State.Proven)
            .ShouldBe((6 + TermSkip, MemberId.None, true));
        storage.Durable.Snapshot.Index.ShouldBe(5);
        SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(Expected(5)));
        storage.Durable.Entries.Take(9).Select(Text).ShouldBe(Enumerable.Range(1, 9).Select(index => Text(EntryAt(index))));
        Entry last = storage.Durable.Entries[9];
        (last.Index, last.Term, last.Kind).ShouldBe((10, 6 + TermSkip, EntryKind.Configuration));
        foreach (Membership membership in (Membership[])[storage.Durable.Snapshot.Membership, Membership.Decode(last.Payload.Span)])
        {
            ClusterMember solo = membership.Members.ShouldHaveSingleItem();
            (solo.Id, solo.Incarnation, solo.IsVoter, solo.Contact.PeerAddress).ShouldBe((s_configured.Self.Id, 0x222UL, true, "h1:1"));
        }

        disk.FilesUnder(Path.Combine(Home, "log")).ShouldBeEmpty("the old files are deleted");
        disk.FilesUnder(Path.Combine(Home, "snapshots")).ShouldBeEmpty();
    }

    [Fact]
    public void A_reset_node_keeps_only_its_id()
    {
        SimulatedDisk disk = CreateDisk();
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.Reset(() => 0x333);

        using LiveStorage storage = Open(disk, out KeyValueStore machine);
        storage.ClusterId.ShouldBe(s_configured.ClusterId);
        storage.Incarnation.ShouldBe(0x333UL);
        storage.Durable.State.ShouldBe(HardState.Initial);
        storage.Durable.Entries.ShouldBeEmpty();
        SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(new KeyValueStore()));
    }

    [Fact]
    public void A_solo_node_returns_to_its_configured_cluster_after_a_reset()
    {
        SimulatedDisk disk = CreateDisk();
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.MakeSolo(node.Read(), () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.Reset(() => 0x333);

        using LiveStorage storage = Open(disk, out _);
        storage.ClusterId.ShouldBe(s_configured.ClusterId);
        disk.FilesUnder(Path.Combine(Home, "log-1")).ShouldBeEmpty();
        disk.FilesUnder(Path.Combine(Home, "log-2")).ShouldNotBeEmpty();
    }

    /// <summary>The machine crashes at each step. Afterwards, either nothing or everything has changed.</summary>
    [Theory]
    [Trait("Length", "long")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_crash_at_any_step_leaves_the_old_node_or_the_new_one(bool isReset)
    {
        IReadOnlyDictionary<string, byte[]> image = CreateDisk().Image();
        (int before, int after) = (0, 0);
        for (int steps = 0; ; steps++)
        {
            foreach (CrashMode mode in Enum.GetValues<CrashMode>())
            {
                SimulatedDisk disk = SimulatedDisk.Restore((ulong)steps + 1, image);
                bool isDone = CompletesWithin(disk, steps, isReset);
                disk.Crash(mode);
                using LiveStorage storage = Open(disk, out KeyValueStore machine);
                bool isNew = storage.Incarnation == 0x222;
                (before, after) = (before + (isNew ? 0 : 1), after + (isNew ? 1 : 0));
                isNew.ShouldBe(isNew || isDone, $"{steps} steps, {mode}: the reported change is durable");
                int entries = isNew && isReset ? 0 : 9;
                long snapshotIndex = storage.Durable.Snapshot.Index;
                foreach (Entry entry in storage.Durable.Entries.Take(9).Where(e => e.Index > snapshotIndex))
                    machine.Apply(entry.Index, entry.Payload);
                SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(Expected(entries)), $"{steps} steps, {mode}");
                storage.ClusterId.ShouldBe(isNew && !isReset ? 0xA10E_005010UL : s_configured.ClusterId);
                if (!isDone || mode != CrashMode.Tear)
                    continue;
                before.ShouldBeGreaterThan(20);
                after.ShouldBeGreaterThan(0);
                return;
            }
        }
    }

    [Fact]
    public void A_directory_that_is_in_use_or_empty_or_belongs_to_another_node_is_refused()
    {
        SimulatedDisk disk = CreateDisk();
        using (DataDirectory.Open(disk, Home, s_configured.ClusterId, s_configured.Self.Id, "n1", () => 1))
            Should.Throw<DataDirectoryException>(() => OfflineNodeStore.Open(disk, s_options))
                .Message.ShouldContain("in use by another process");
        Should.Throw<DataDirectoryException>(() => OfflineNodeStore.Open(disk, s_options with { Name = "n2" }))
            .Message.ShouldContain("belongs to member n1");
        Should.Throw<DataDirectoryException>(() => OfflineNodeStore.Open(disk, s_options with { DataDirectory = "elsewhere" }))
            .Message.ShouldContain("There is no data directory elsewhere");
        Should.Throw<DataDirectoryException>(() => OfflineNodeStore.Open(disk, s_options with { Storage = StorageKind.Memory }))
            .Message.ShouldContain("storage = memory");

        var fresh = new SimulatedDisk(1);
        DataDirectory.Open(fresh, Home, s_configured.ClusterId, s_configured.Self.Id, "n1", () => 1).Dispose();
        using OfflineNodeStore empty = OfflineNodeStore.Open(fresh, s_options);
        Should.Throw<DataDirectoryException>(() => empty.MakeSolo(empty.Read(), () => 2, () => 3, DateTimeOffset.UnixEpoch))
            .Message.ShouldContain("has no log entries yet");
    }

    [Fact]
    [Trait("Row", "CO-2")]
    public void A_command_for_an_unknown_processor_is_kept()
    {
        byte[] command = ProcessFields.Encode("of-the-app", default).ToArray();
        SimulatedDisk disk = CreateDisk(command);
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.MakeSolo(node.Read(), () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);

        using LiveStorage storage = Open(disk, out _, processors: "of-the-app");
        storage.ClusterId.ShouldBe(0xA10E_005010UL);
        storage.Durable.Entries[8].Payload.ToArray().ShouldBe(command);
    }

    [Fact]
    public void A_log_of_many_segments_after_a_snapshot_is_kept()
    {
        SimulatedDisk disk = CreateDisk();
        using (LiveStorage storage = Open(disk, out _, isClosed: false))
        {
            storage.Log.Write([new PersistRequest(0, null, 0, [], 9, 0, 3, []) { Base = new LogBase(3, 4, IsReset: false) }]);
            storage.Log.Write([new PersistRequest(0, null, 0, [.. Enumerable.Range(10, 100).Select(LargeAt)], 109, 0, 4, [])]);
            storage.Log.Flush();
            storage.Log.Dispose();
        }

        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.MakeSolo(node.Read(), () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);

        using LiveStorage solo = Open(disk, out KeyValueStore machine);
        solo.Durable.Base.ShouldBe(new LogBase(3, 4, IsReset: false));
        (solo.Durable.Snapshot.Index, solo.Durable.LastIndex, solo.Durable.LastTerm).ShouldBe((5, 112, 6 + TermSkip));
        solo.Durable.Entries.SkipLast(OfflineNodeStore.BootstrapEntries).Select(Text).ShouldBe(
        [
            .. Enumerable.Range(4, 6).Select(index => Text(EntryAt(index))),
            .. Enumerable.Range(10, 100).Select(index => Text(LargeAt(index))),
        ]);
        disk.FilesUnder(Path.Combine(Home, "log-1")).Count.ShouldBeGreaterThan(3);
        SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(Expected(5)));
    }

    [Fact]
    public void A_node_without_a_snapshot_goes_solo_with_its_log()
    {
        SimulatedDisk disk = CreateDisk(withSnapshot: false);
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
        {
            OfflineNodeStore.StoredState stored = node.Read();
            (stored.LastIndex, stored.CommittedIndex).ShouldBe((9, 0));
            node.MakeSolo(stored, () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);
        }

        using LiveStorage storage = Open(disk, out _);
        (storage.Durable.Snapshot.Index, storage.Durable.LastIndex).ShouldBe((0, 12));
        storage.Snapshots!.Newest.ShouldBeNull();
    }

    [Fact]
    public void A_snapshot_can_be_restored_to_a_new_data_directory()
    {
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, "backup/a.snap", SnapshotFixture.Head(41, term: 3, clusterId: 0xBEEF), Expected(9));

        (SnapshotHeader head, IdentityFile identity) = new SnapshotRestore(disk, s_options, () => 0x444).RestoreAlone(
            disk.Open("backup/a.snap", create: false), "backup/a.snap", () => 0xCAFE_005010, DateTimeOffset.UnixEpoch);
        (head.Index, identity.ClusterId).ShouldBe((41, 0xCAFE_005010UL));
        using (LiveStorage storage = Open(disk, out KeyValueStore machine))
        {
            (storage.ClusterId, storage.Durable.Snapshot.Index, storage.Durable.State.Term).ShouldBe((0xCAFE_005010UL, 41, 3 + TermSkip));
            storage.Durable.Snapshot.Founding.ShouldBe([new Voter(s_configured.Self.Id, 0x444)]);
            storage.Durable.Entries.Select(entry => (entry.Index, entry.Kind))
                .ShouldBe([(42, EntryKind.Configuration), (43, EntryKind.FeatureLevel), (44, EntryKind.Command)]);
            var expected = Expected(9);
            expected.RaiseLevel(41, FeatureLevel.Current);
            SnapshotFixture.Digest(machine).ShouldBe(SnapshotFixture.Digest(expected));
        }

        Should.Throw<DataDirectoryException>(() => new SnapshotRestore(disk, s_options, () => 0x555).RestoreAlone(
                disk.Open("backup/a.snap", create: false), "backup/a.snap", () => 0xCAFF, DateTimeOffset.UnixEpoch))
            .Message.ShouldContain("is already the data directory of a node");
    }

    [Theory]
    [InlineData("data/log/0000000000000002.wal")]
    [InlineData("data/snapshots/0000000000000005.snap")]
    [InlineData("data/joined")]
    public void A_snapshot_is_not_restored_over_leftover_files(string leftover)
    {
        var disk = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [leftover] = [1, 2, 3] });
        SnapshotFixture.Write(disk, "backup/a.snap", SnapshotFixture.Head(41), Expected(9));

        Should.Throw<DataDirectoryException>(() => new SnapshotRestore(disk, s_options, () => 0x444).RestoreAlone(
                disk.Open("backup/a.snap", create: false), "backup/a.snap", () => 0xCAFE_005010, DateTimeOffset.UnixEpoch))
            .Message.ShouldContain("is not empty");
        disk.Bytes(leftover).ToArray().ShouldBe([1, 2, 3]);
        disk.List(Home).ShouldNotContain(IdentityFile.Name);
    }

    private static bool CompletesWithin(SimulatedDisk disk, int steps, bool isReset)
    {
        disk.LosePowerAfter(steps);
        try
        {
            using OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options);
            if (isReset)
                node.Reset(() => 0x222);
            else
                node.MakeSolo(node.Read(), () => 0x222, () => 0xA10E_005010, DateTimeOffset.UnixEpoch);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    internal static LiveStorage Open(SimulatedDisk disk, out KeyValueStore machine, bool isClosed = true, params string[] processors)
    {
        machine = new KeyValueStore(
            processors: new(processors.Select(name => KeyValuePair.Create<string, ProcessorHandler>(name, (_, _) => default))));
        LiveStorage storage = LiveStorage.Open(disk, s_options, s_configured, () => 0x999, machine);
        if (isClosed)
            storage.Log.Dispose();
        return storage;
    }

    /// <summary>A node in term 6 with a snapshot up to entry 5, followed by four entries.</summary>
    internal static SimulatedDisk CreateDisk(ReadOnlyMemory<byte>? last = null, bool withSnapshot = true)
    {
        var disk = new SimulatedDisk(1);
        LiveStorage storage = LiveStorage.Open(disk, s_options, s_configured, () => 0x111, new KeyValueStore());
        var state = new HardState(4, s_configured.Self.Id, true, [new Voter(s_configured.Self.Id, 0x111)]);
        Entry lastEntry = last is { } payload ? EntryAt(9) with { Payload = payload } : EntryAt(9);
        storage.Log.Write(
            [new PersistRequest(0, state, 0, [.. Enumerable.Range(1, 8).Select(index => EntryAt(index)), lastEntry], 9, 0, 1, [])]);
        storage.Log.Write([new PersistRequest(0, state with { Term = 6 }, 0, [], 9, 0, 2, [])]);
        storage.Log.Flush();
        if (withSnapshot)
            SnapshotFixture.Take(storage.Snapshots!, SnapshotFixture.Head(5, term: 4, storage.ClusterId), Expected(5));
        storage.Log.Dispose();
        storage.Dispose();
        disk.Crash(CrashMode.LoseUnsynced);
        return disk;
    }

    private static KeyValueStore Expected(int entries)
    {
        var store = new KeyValueStore();
        for (int index = 1; index <= entries; index++)
            store.Apply(index, EntryAt(index).Payload);
        return store;
    }

    private static Entry LargeAt(int index) => new(index, 4, EntryKind.Command, SnapshotFixture.Put($"key{index}", new string('v', 4096)));

    private static string Text(Entry entry) => $"{entry.Index}:{entry.Term}:{entry.Kind}:{Convert.ToHexString(entry.Payload.Span)}";

    private static Entry EntryAt(long index) => new(index, 4, EntryKind.Command, SnapshotFixture.Put($"key{index}", $"value{index}"));
}
