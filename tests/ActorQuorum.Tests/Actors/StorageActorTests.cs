using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Etcd;
using ActorQuorum.KeyValues;
using ActorQuorum.Log;
using ActorQuorum.Metrics;
using ActorQuorum.Snapshots;
using ActorQuorum.Tests.StateMachines.Transactions;
using ActorQuorum.Tests.Storage;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors;

public sealed class StorageActorTests
{
    private readonly BusyClock _clock = new();
    private readonly ActorRig _rig;
    private readonly NodeTally _tally = new();
    private readonly KeyValueStore _store = new();

    public StorageActorTests()
    {
        _rig = new(_clock);
        _rig.Context.Storage = _rig.Environment.Start("storage", () => new StorageActor(
            new MemoryLog(), _store, _rig.Environment.StartDisk("disk"), new RecordedPeers(), _rig.Context, _tally,
            new(new(), SnapshotMetadata.None, IsPersistent: false), turnLimit: 100));
    }

    /// <summary>
    /// A new leader's first entry often replaces the last command of the former leader. The caller of that command needs an answer.
    /// </summary>
    [Fact]
    public void An_applied_entry_of_any_kind_is_reported_if_a_caller_waits_for_its_index()
    {
        ImmutableArray<Entry> entries = [Put(1), Put(2), new(3, 2, EntryKind.Noop, default), new(4, 2, EntryKind.Noop, default)];
        _rig.Tell(_rig.Context.Storage, new ApplyWork(entries, new HashSet<long> { 2, 3 }));
        _rig.Node.OfType<CommandsApplied>().SelectMany(applied => applied.Commands)
            .Select(command => (command.Index, command.Term, command.Result?.Revision))
            .ShouldBe([(2, 1, 3), (3, 2, null)]);
        _rig.Election.OfType<Applied>().Last().Index.ShouldBe(4);
    }

    /// <summary>A small transaction can have a large answer. A batch of a thousand such transactions must not need gigabytes.</summary>
    [Fact]
    public void The_next_answers_are_computed_after_the_previous_ones_were_sent()
    {
        var backlogs = new List<long>();
        _rig.Context.Node = _rig.Environment.Start("node", () => new AnsweringNode(_rig.Context, _tally, backlogs));
        var large = new Entry(1, 1, EntryKind.Command, SnapshotRig.Put("key", new string('v', 1 << 20)));
        ImmutableArray<Entry> entries = [large, .. Enumerable.Range(2, 99).Select(index => Get(index))];
        _rig.Tell(_rig.Context.Storage, new ApplyWork(entries, entries.Select(entry => entry.Index).ToHashSet()));
        _tally.Applied.ShouldBe(100);
        backlogs.Sum().ShouldBe(100, "each answer is sent before the next part is applied");
        backlogs.Max().ShouldBeLessThanOrEqualTo(5, "4 MiB and one small entry");
    }

    /// <summary>A small transaction can sort many keys. A series of them must not delay heartbeats.</summary>
    [Fact]
    public void Other_messages_are_processed_after_each_slow_command()
    {
        var pauses = new List<long>();
        _rig.Context.Node = _rig.Environment.Start("node", () => new AnsweringNode(_rig.Context, _tally, []) { Pauses = pauses });
        _clock.Step = TimeSpan.FromMilliseconds(20);
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(1), Put(2), Put(3)], new HashSet<long>()));
        pauses.ShouldBe([1, 2]);
        _tally.Applied.ShouldBe(3);
    }

    /// <summary>Revoking a lease can delete hundreds of thousands of keys. The leader must keep sending heartbeats meanwhile.</summary>
    [Fact]
    public void Other_messages_are_processed_while_a_command_deletes_many_keys()
    {
        var (pauses, backlogs) = (new List<long>(), new List<long>());
        _rig.Context.Node = _rig.Environment.Start("node", () => new AnsweringNode(_rig.Context, _tally, backlogs) { Pauses = pauses });
        ImmutableArray<Entry> entries =
        [
            .. Enumerable.Range(0, 100).Select(i => new Entry(i + 1, 1, EntryKind.Command, Command.Encode(
                CommandKind.Txn, Txns.Do([.. Enumerable.Range(0, 100).Select(j => Txns.Put($"{i}/{j}"))])))),
            new(101, 1, EntryKind.Command, Command.Encode(
                CommandKind.DeleteRange, new DeleteRangeRequest { Key = Txns.Bytes("0"), RangeEnd = Txns.Bytes("a") })),
            Put(102),
        ];
        _rig.Tell(_rig.Context.Storage, new ApplyWork(entries, new HashSet<long> { 101 }));
        pauses.Count(applied => applied == 100).ShouldBe(9, "2,000 keys in each step, and then 2,000 versions");
        (_tally.Applied, backlogs.Count).ShouldBe((102, 1));
    }

    [Fact]
    public void Reads_are_served_while_an_expensive_transaction_runs_and_later_commands_wait()
    {
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(1), ExpensiveTxn(2), Put(3)], new HashSet<long>()));
        _rig.Tell(_rig.Context.Storage, ApplyMore.Instance);
        _rig.Tell(_rig.Context.Storage, new ViewRequest(1, [7]));
        _rig.Node.OfType<ViewReady>().Single().View.ShouldBeOfType<KeyValueView>().Revision.ShouldBe(2);

        _rig.Advance(TimeSpan.FromSeconds(1));
        (_tally.AppliedIndex, _tally.Revision).ShouldBe((3, 4));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 1)]
    public void A_snapshot_is_taken_after_transactions_that_would_slow_down_a_restart(int seconds, int snapshots)
    {
        _clock.Step = TimeSpan.FromSeconds(seconds);
        _rig.Tell(_rig.Context.Storage, new ApplyWork([ExpensiveTxn(1)], new HashSet<long>()));
        _rig.Advance(TimeSpan.FromSeconds(1));
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(2)], new HashSet<long>()));

        _rig.Election.OfType<SnapshotTaken>().Count().ShouldBe(snapshots);
    }

    [Fact]
    public void A_snapshot_discards_an_expensive_transaction_that_is_still_running()
    {
        _rig.Tell(_rig.Context.Storage, new ApplyWork([ExpensiveTxn(1)], new HashSet<long>()));
        var metadata = SnapshotMetadata.None.After([Put(1), Put(2)]);
        _rig.Tell(_rig.Context.Storage, new InstallState(Restore: new EmptyState(_store, revision: 10), Metadata: metadata));
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(3)], new HashSet<long>()));

        _rig.Advance(TimeSpan.FromSeconds(1));
        (_tally.AppliedIndex, _tally.Revision, _store.CurrentIndex.Live).ShouldBe((3, 11, 1));
    }

    /// <summary>
    /// A login looks up the user as soon as its read is answered. With a stale applied index, the node could still reject every
    /// user.
    /// </summary>
    [Fact]
    public void The_applied_index_is_known_before_a_read_that_waited_for_it_is_answered()
    {
        var appliedIndexes = new List<long>();
        _rig.Context.Node = _rig.Environment.Start("node", () => new ReadingNode(_tally, appliedIndexes));
        _rig.Tell(_rig.Context.Storage, new ViewRequest(2, [7]));
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(1), Put(2)], new HashSet<long>()));
        appliedIndexes.ShouldBe([2]);
    }

    [Fact]
    public void Answers_without_a_waiting_caller_are_not_kept()
    {
        _rig.Tell(_rig.Context.Storage, new ApplyWork([Put(1), Get(2), Get(3)], new HashSet<long>()));
        _rig.Election.OfType<Applied>().Last().Index.ShouldBe(3);
        _rig.Node.ShouldBeEmpty();
    }

    /// <summary>An empty batch skips the disk, so the actor receives no completion message for it.</summary>
    [Fact]
    public void The_log_is_closed_after_an_empty_batch()
    {
        var isStopped = false;
        _rig.Context.Storage.Tell(new PersistWork(new PersistRequest(0, null, 0, [], 0, 0, 1, [])));
        _rig.Tell(_rig.Context.Storage, new StopStorage(() => isStopped = true));
        _rig.Advance(TimeSpan.FromSeconds(1));
        isStopped.ShouldBeTrue();
    }

    private static Entry Get(long index) =>
        new(index, 1, EntryKind.Command, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Get("key"))));

    private static Entry Put(long index) => new(index, 1, EntryKind.Command, SnapshotRig.Put($"key{index}", "value"));

    private static Entry ExpensiveTxn(long index) =>
        new(index, 1, EntryKind.Command, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("txn"), Txns.Get("key", revision: 1))));

    private sealed class EmptyState(KeyValueStore store, long revision) : IStateRestore
    {
        public void Read(ISnapshotSource source) => throw new NotSupportedException();

        public void Install() => store.ReplaceState(new(), revision, store.Compacted, store.Auth, store.Alarms, store.Level);
    }

    /// <summary>Records the applied index each time a read is answered.</summary>
    private sealed class ReadingNode(NodeTally tally, List<long> appliedIndexes) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is ViewReady) appliedIndexes.Add(tally.AppliedIndex);
        }
    }

    /// <summary>Records, for each batch of answers, how many applied entries were still unanswered.</summary>
    private sealed class AnsweringNode(NodeContext context, NodeTally tally, List<long> backlogs) : UntypedActor
    {
        private long _sent;

        /// <summary>The number of applied entries at each <see cref="ApplyPaused"/> message.</summary>
        public List<long> Pauses { get; init; } = [];

        protected override void OnReceive(object message)
        {
            if (message is ApplyPaused)
            {
                Pauses.Add(tally.Applied);
                context.Storage.Tell(ApplyMore.Instance);
            }

            if (message is not CommandsApplied(var commands)) return;
            backlogs.Add(tally.Applied - _sent);
            _sent += commands.Length;
        }
    }

    /// <summary>A clock that advances by one step each time it is read.</summary>
    private sealed class BusyClock : TimeProvider
    {
        private long _ticks;

        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks += Step.Ticks;
    }
}
