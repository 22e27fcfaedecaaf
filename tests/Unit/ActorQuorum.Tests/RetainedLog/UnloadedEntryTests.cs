using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.RetainedLog;

/// <summary>The checks at startup also see the commands that recovery has left on the disk.</summary>
public sealed class UnloadedEntryTests
{
    private static readonly NodeOptions s_options = new()
    {
        Name = "n1", DataDirectory = "data", ClusterName = "c", Members = [new("n1", "h1:1", "h1:2")],
        Log = new() { LogMemoryBytes = 300, SegmentSizeBytes = 1000 },
    };

    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void Recovery_loads_only_its_limit_and_the_rest_can_be_read()
    {
        var written = Write(i => SnapshotFixture.Put($"key{i}", new('v', 100)), snapshotIndex: 0);
        using var storage = Open();
        storage.Durable.Entries.Sum(entry => entry.Payload.Length).ShouldBeInRange(1, 300);
        storage.Durable.Entries.Select(entry => entry.SizeBytes).ShouldBe(written.Select(entry => entry.SizeBytes));
        storage.ReadEntries(after: 1).Select(entry => entry.Payload.ToArray())
            .ShouldBe(written[1..].Select(entry => entry.Payload.ToArray()));
    }

    [Fact]
    public void A_missing_processor_is_reported_unless_the_snapshot_covers_its_entry()
    {
        Write(i => i is 20 or 21 ? ProcessFields.Encode($"p{i}", default) : SnapshotFixture.Put("key", new('v', 100)), snapshotIndex: 20);
        Should.Throw<DataDirectoryException>(Open).Message.ShouldContain("does not have: the processor 'p21' (entry 21).");
    }

    private Entry[] Write(Func<int, ReadOnlyMemory<byte>> getCommand, long snapshotIndex)
    {
        using var storage = Open();
        using var log = storage.Log;
        Entry[] entries = [.. Enumerable.Range(1, 30).Select(i => new Entry(i, 1, EntryKind.Command, getCommand(i)))];
        log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [.. entries], entries.Length, 0, 1, [])]);
        log.Flush();
        if (snapshotIndex > 0)
            SnapshotFixture.Take(storage.Snapshots!, SnapshotFixture.Head(snapshotIndex, term: 1, storage.ClusterId), new());
        return entries;
    }

    private LiveStorage Open() => LiveStorage.Open(_disk, s_options, ClusterIdentity.Create(s_options), () => 0x111, new KeyValueStore());
}
