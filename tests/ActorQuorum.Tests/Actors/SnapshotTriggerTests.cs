using ActorQuorum.Actors;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.NodeState;
using ActorQuorum.Platform.Files;
using ActorQuorum.Tests.NodeState;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Actors;

public sealed class SnapshotTriggerTests
{
    private readonly ActorRig _rig = new();
    private readonly NodeSetup _node = TestSetup.Create(new RecordedPeers(), snapshots: new SnapshotFiles(new MemoryFiles(), "s", 1));
    private readonly SnapshotTrigger _trigger;
    private long _index;

    public SnapshotTriggerTests() => _trigger = new(_rig.Context, _node);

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
        _trigger.Need(1);
        CountSnapshots().ShouldBe(1);

        _trigger.OnEnded(TimeSpan.Zero);
        _rig.Advance(TimeSpan.FromMilliseconds(999));
        CountSnapshots().ShouldBe(1);
        _rig.Advance(TimeSpan.FromMilliseconds(1));
        CountSnapshots().ShouldBe(2);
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
        _rig.Advance(TimeSpan.Zero);
        return _rig.Snapshots.OfType<TakeSnapshot>().Count();
    }
}
