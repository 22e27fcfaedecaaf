using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Actors;

public sealed class SnapshotTriggerTests
{
    private readonly ActorFixture _fixture = new();
    private readonly Replica _node = TestReplica.Create(new RecordedPeers(), snapshots: new SnapshotFiles(new MemoryFiles(), "s", 1));
    private readonly SnapshotTrigger _trigger;
    private long _index;

    public SnapshotTriggerTests(
        ) => _trigger = new(
            _fixture.Context, _node.View, _node.SnapshotOptions, _node.StorageStatus, _node.Store, _node.Snapshots, _node.Disk,
            _node.StorageLogger);

    [Fact]
    public void A_few_entries_with_many_changes_lead_to_a_snapshot()
    {
        Apply(entries: 1999, puts: 100);
        CountSnapshots().ShouldBe(0);
        Apply(entries: 1, puts: 100);
        CountSnapshots().ShouldBe(1);
    }

    [Fact]
    public void A_needed_snapshot_that_has_failed_is_repeated_after_a_second()
    {
        Apply(entries: 1, puts: 1);
        _trigger.RequireCovering(1);
        CountSnapshots().ShouldBe(1);

        _trigger.OnEnded(TimeSpan.Zero);
        _fixture.Advance(TimeSpan.FromMilliseconds(999));
        CountSnapshots().ShouldBe(1);
        _fixture.Advance(TimeSpan.FromMilliseconds(1));
        CountSnapshots().ShouldBe(2);
    }

    [Theory]
    [InlineData(true, 100, 100)]
    [InlineData(true, 60, 60)]
    [InlineData(false, 100, 10)]
    public void A_snapshot_waits_for_the_end_of_a_replay_unless_the_disk_is_nearly_full(bool hasRoom, long lastIndex, long expected)
    {
        var node = TestReplica.CreateRestarted(new RecordedPeers(), 100, TestReplica.Options with { Snapshot = new() { Entries = 10 } });
        node.StorageStatus.DiskSpace = hasRoom ? DiskSpace.Enough : DiskSpace.Low;
        node.StorageStatus.State = node.View.State with { SizeBytes = 1 << 20 };
        node.ElectionStatus.Core = node.View.Core with { LastIndex = lastIndex };
        var trigger = new SnapshotTrigger(
            _fixture.Context, node.View, node.SnapshotOptions, node.StorageStatus, node.Store, node.Snapshots, node.Disk,
            node.StorageLogger);

        for (var index = 1; index <= lastIndex; index++)
        {
            trigger.Add(new(index, 1, EntryKind.Command, new byte[1]));
            trigger.TakeIfDue();
        }

        _fixture.Advance(TimeSpan.Zero);
        _fixture.Snapshots.OfType<TakeSnapshot>().Single().Metadata.Index.ShouldBe(expected);
    }

    private void Apply(int entries, int puts)
    {
        var command = Command.Encode(CommandKind.Txn, Txns.Do([.. Enumerable.Range(100, puts).Select(key => Txns.Put($"{key}"))]));
        for (var i = 0; i < entries; i++)
        {
            _node.Store.Apply(++_index, command).Error.ShouldBeNull();
            _trigger.Add(new(_index, 1, EntryKind.Command, command));
        }
    }

    private int CountSnapshots()
    {
        _trigger.TakeIfDue();
        _fixture.Advance(TimeSpan.Zero);
        return _fixture.Snapshots.OfType<TakeSnapshot>().Count();
    }
}
