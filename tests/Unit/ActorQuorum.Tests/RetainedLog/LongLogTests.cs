using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.RetainedLog;

/// <summary>The cost of a start with a log whose segments are larger than a single read.</summary>
public sealed class LongLogTests
{
    private const int Count = 50;
    private const int LargestBytes = 1_300_000;

    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", DataDirectory = "data", ClusterName = "c", Members = [new("n1", "h1:1", "h1:2")],
        Log = new() { LogMemoryBytes = 0, SegmentSizeBytes = 3 << 20 },
    };

    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void A_start_reads_closed_segments_in_pieces_and_loads_no_puts()
    {
        var written = Write(Put);
        var files = new CountingFiles(_disk, ".wal");

        using var storage = Open(files);
        storage.ReadNotableEntries().ShouldBeEmpty();

        files.ReadSizes.Max().ShouldBeInRange(LargestBytes, LargestBytes + 100);
        files.ReadBytes.ShouldBeLessThan(storage.Log.SizeBytes * 11 / 4, "the check of the formats and recovery each read the log once");
        storage.ReadEntries(after: 0).Select(Checksum).ShouldBe(written.Select(Checksum));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_change_of_users_among_the_puts_locks_the_node_until_it_is_replayed(bool hasKey)
    {
        var enable = Command.Encode(CommandKind.Auth, new AuthChange { Kind = AuthChange.Types.Kind.Enable });
        Write(i => i != 40 ? Put(i) : hasKey ? WriteEnvelope.AddKey(enable.Span, "once"u8) : enable);

        using var storage = Open(_disk);

        var (guard, store) = (new StartupAuthGuard(storage.ReadNotableEntries()), new KeyValueStore());
        guard.GetState(store.Publish(39, 1)).ShouldBeSameAs(AuthState.Locked);
        guard.GetState(store.Publish(40, 1)).ShouldNotBeSameAs(AuthState.Locked);
    }

    [Fact]
    public void Damage_beyond_the_first_piece_of_a_closed_segment_is_found()
    {
        Write(Put);
        _disk.FlipBit("data/log/0000000000000001.wal", 2_900_000);

        Should.Throw<StorageDamagedException>(() => Open(_disk)).Offset.ShouldBeInRange(2_800_000, 2_900_000);
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(300_000, 1)]
    public void Only_a_large_write_leaves_the_cache_of_the_system(int valueBytes, int uncachings)
    {
        var files = new CountingFiles(_disk, ".wal");
        using var storage = Open(files);
        var entry = new Entry(1, 1, EntryKind.Command, SnapshotFixture.Put("key", new string('v', valueBytes)));

        storage.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [entry], 1, 0, 1, [])]);
        storage.Log.Flush();

        files.Uncachings.ShouldBe(uncachings);
    }

    private static ReadOnlyMemory<byte> Put(int i) =>
        SnapshotFixture.Put($"key{i}", ValueFixture.Text($"{i}", i == 3 ? LargestBytes : 50_000 + i));

    private static uint Checksum(Entry entry) => Crc32C.Append(0, entry.Payload.Span);

    private static LiveStorage Open(IFileSystem files) =>
        LiveStorage.Open(files, s_options, ClusterIdentity.Create(s_options), () => 0x111, new KeyValueStore());

    private Entry[] Write(Func<int, ReadOnlyMemory<byte>> getCommand)
    {
        using var storage = Open(_disk);
        Entry[] entries = [.. Enumerable.Range(1, Count).Select(i => new Entry(i, 1, EntryKind.Command, getCommand(i)))];
        storage.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [.. entries], Count, 0, 1, [])]);
        storage.Log.Close();
        return entries;
    }
}
