using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.StateMachine.Transactions;
using Akka.Actor;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.Actors;

public sealed class StorageActorTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ActorFixture _fixture;
    private readonly KeyValueStore _store = new();
    private readonly Replica _node;
    private readonly NodeMetrics _tally;

    public StorageActorTests()
    {
        _fixture = new(_clock);
        _node = TestReplica.Create(new RecordedPeers(), TestReplica.Options with { Limits = new() { ApplyWindow = 200 } }, _store);
        _tally = _node.Metrics;
        _fixture.Context.Storage = _fixture.Context.Start("storage", () => new StorageActor(_fixture.Context, _node));
    }

    private PublishedState State => _node.View.State;

    private IEnumerable<CompletedWait> EndedWaits => _fixture.Node.OfType<StateApplied>().SelectMany(applied => applied.Waits);

    /// <summary>
    /// A new leader's first entry often replaces the last command of the former leader. The caller of that command needs an answer.
    /// </summary>
    [Fact]
    public void A_command_gets_its_result_only_from_the_entry_with_the_same_term()
    {
        Await(2, 3, 4);
        Apply(Put(1), Put(2), new(3, 2, EntryKind.Noop, default), Put(4) with { Term = 2 });
        EndedWaits.Select(wait => (wait.RequestId, wait.Outcome, wait.Result?.Revision))
            .ShouldBe([(2, WaitOutcome.Applied, 3), (3, WaitOutcome.Replaced, null), (4, WaitOutcome.Replaced, null)]);
    }

    [Fact]
    public void The_core_is_woken_only_when_half_of_the_apply_window_is_used()
    {
        Apply([.. Enumerable.Range(1, 99).Select(index => Put(index))]);
        _fixture.Election.ShouldBeEmpty();
        Apply(Put(100));
        _fixture.Election.ShouldBe([new Applied(100)]);
    }

    [Fact]
    public void A_durable_batch_is_reported_and_the_next_one_is_written()
    {
        foreach (var index in new[] { 1, 2 })
            _fixture.Tell(_fixture.Context.Storage, new PersistWork(new(0, null, 0, [Put(index)], index, 0, index, []), []));
        _fixture.Election.ShouldBeEmpty();
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _fixture.Election.ShouldBe([new Persisted(1, 0, 1), new Persisted(2, 0, 2)]);
    }

    [Fact]
    public void An_idle_store_frees_a_large_compaction_on_ticks()
    {
        var compact = Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = 20_001 });
        Apply([.. Enumerable.Range(1, 20_000).Select(index => Put(1) with { Index = index }), new(20_001, 1, EntryKind.Command, compact)]);
        var size = State.SizeBytes;
        (State.IsFreeing, _fixture.Context.IsStorageBusy).ShouldBe((true, true));
        for (var i = 0; i < 2; i++) _fixture.Tell(_fixture.Context.Storage, NodeTick.Instance);
        State.IsFreeing.ShouldBeFalse();
        State.SizeBytes.ShouldBeLessThan(size / 100);
    }

    /// <summary>A small transaction can have a large answer. A batch of a thousand such transactions must not need gigabytes.</summary>
    [Fact]
    public void The_next_answers_are_computed_after_the_previous_ones_were_sent()
    {
        var backlogs = new List<long>();
        _fixture.Context.Node = _fixture.Context.Start("node", () => new AnsweringNode(_fixture.Context, _tally, backlogs));
        var large = new Entry(1, 1, EntryKind.Command, SnapshotFixture.Put("key", new string('v', 1 << 20)));
        ImmutableArray<Entry> entries = [large, .. Enumerable.Range(2, 99).Select(index => Get(index))];
        Await([.. entries.Select(entry => entry.Index)]);
        Apply(entries);
        _tally.Applied.ShouldBe(100);
        backlogs.Sum().ShouldBe(100, "each answer is sent before the next part is applied");
        backlogs.Max().ShouldBeLessThanOrEqualTo(5, "4 MiB and one small entry");
    }

    /// <summary>A small transaction can sort many keys. A series of them must not delay heartbeats.</summary>
    [Fact]
    public void Other_messages_are_processed_after_each_slow_command()
    {
        var pauses = new List<long>();
        _fixture.Context.Node = _fixture.Context.Start("node", () => new AnsweringNode(_fixture.Context, _tally, []) { Pauses = pauses });
        _clock.AutoAdvanceAmount = TimeSpan.FromMilliseconds(20);
        Apply(Put(1), Put(2), Put(3));
        pauses.ShouldBe([1, 2]);
        _tally.Applied.ShouldBe(3);
    }

    /// <summary>Revoking a lease can delete hundreds of thousands of keys. The leader must keep sending heartbeats meanwhile.</summary>
    [Fact]
    public void Other_messages_are_processed_while_a_command_deletes_many_keys()
    {
        var (pauses, backlogs) = (new List<long>(), new List<long>());
        _fixture.Context.Node = _fixture.Context.Start(
            "node", () => new AnsweringNode(_fixture.Context, _tally, backlogs) { Pauses = pauses });
        ImmutableArray<Entry> entries =
        [
            .. Enumerable.Range(0, 100).Select(i => new Entry(i + 1, 1, EntryKind.Command, Command.Encode(
                CommandKind.Txn, Txns.Do([.. Enumerable.Range(0, 100).Select(j => Txns.Put($"{i}/{j}"))])))),
            new(101, 1, EntryKind.Command, Command.Encode(
                CommandKind.DeleteRange, new DeleteRangeRequest { Key = Txns.Bytes("0"), RangeEnd = Txns.Bytes("a") })),
            Put(102),
        ];
        Await(101);
        Apply(entries);
        _tally.Applied.ShouldBe(100, "the keys are deleted on another thread");
        _fixture.Advance(TimeSpan.FromSeconds(1));
        pauses.Count(applied => applied == 100).ShouldBe(4, "2,000 versions in each step");
        (_tally.Applied, backlogs.Count).ShouldBe((102, 1));
    }

    [Fact]
    public void Reads_are_served_while_an_expensive_transaction_runs_and_later_commands_wait()
    {
        Apply(Put(1), ExpensiveTxn(2), Put(3));
        _fixture.Tell(_fixture.Context.Storage, ApplyMore.Instance);
        _fixture.Tell(_fixture.Context.Storage, new AwaitIndexes([(7, 1)]));
        (EndedWaits.Single().RequestId, State.View.Revision).ShouldBe((7, 2));

        _fixture.Advance(TimeSpan.FromSeconds(1));
        (State.AppliedIndex, State.View.Revision).ShouldBe((3, 4));
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(101, 50)]
    [InlineData(400, 200)]
    [InlineData(900, 250)]
    public void Long_reads_give_way_only_while_an_entry_is_late(int milliseconds, int pauseMilliseconds)
    {
        _store.Watches.Reader = new(null, _clock, TimeSpan.Zero);
        var lanes = _store.Watches.Reader.Lanes!;
        Apply(Put(1), ExpensiveTxn(2));

        _clock.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _fixture.Tell(_fixture.Context.Storage, NodeTick.Instance);
        lanes.PauseMilliseconds.ShouldBe(pauseMilliseconds);

        _fixture.Advance(TimeSpan.FromSeconds(1));
        (State.AppliedIndex, lanes.PauseMilliseconds).ShouldBe((2, 0));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 1)]
    public void A_snapshot_is_taken_after_transactions_that_would_slow_down_a_restart(int seconds, int snapshots)
    {
        _clock.AutoAdvanceAmount = TimeSpan.FromSeconds(seconds);
        Apply(ExpensiveTxn(1));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        Apply(Put(2));

        _fixture.Election.OfType<SnapshotTaken>().Count().ShouldBe(snapshots);
    }

    [Fact]
    public void A_snapshot_discards_an_expensive_transaction_that_is_still_running()
    {
        Apply(ExpensiveTxn(1));
        Await(1);
        var metadata = SnapshotMetadata.None.After([Put(1), Put(2)]);
        _fixture.Tell(_fixture.Context.Storage, new InstallState(Restore: new EmptyState(_store, revision: 10), Metadata: metadata));
        Apply(Put(3));

        _fixture.Advance(TimeSpan.FromSeconds(1));
        (State.AppliedIndex, State.View.Revision, _store.Index.Current.Live).ShouldBe((3, 11, 1));
        EndedWaits.ShouldHaveSingleItem().Outcome.ShouldBe(WaitOutcome.Unknown);
    }

    /// <summary>
    /// A login looks up the user as soon as its read is answered. With a stale applied index, the node could still reject every
    /// user.
    /// </summary>
    [Fact]
    public void The_applied_index_is_known_before_a_read_that_waited_for_it_is_answered()
    {
        var appliedIndexes = new List<long>();
        _fixture.Context.Node = _fixture.Context.Start("node", () => new ReadingNode(_node.View, appliedIndexes));
        _fixture.Tell(_fixture.Context.Storage, new AwaitIndexes([(7, 2)]));
        Apply(Put(1), Put(2));
        appliedIndexes.ShouldBe([2]);
    }

    [Fact]
    public void Answers_without_a_waiting_caller_are_not_kept()
    {
        Apply(Put(1), Get(2), Get(3));
        State.AppliedIndex.ShouldBe(3);
        _fixture.Node.ShouldBeEmpty();
    }

    /// <summary>An empty batch skips the disk, so the actor receives no completion message for it.</summary>
    [Fact]
    public void The_log_is_closed_after_an_empty_batch()
    {
        var isStopped = false;
        _fixture.Context.Storage.Tell(new PersistWork(new PersistRequest(0, null, 0, [], 0, 0, 1, []), []));
        _fixture.Tell(_fixture.Context.Storage, new StopStorage(() => isStopped = true));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        isStopped.ShouldBeTrue();
    }

    private void Apply(params ImmutableArray<Entry> entries) => _fixture.Tell(_fixture.Context.Storage, new ApplyWork(entries));

    /// <summary>Registers commands of term 1 whose request ids are their indexes.</summary>
    private void Await(params long[] indexes) => _fixture.Tell(
        _fixture.Context.Storage, new PersistWork(new(0, null, 0, [], 0, 0, 1, []), [.. indexes.Select(at => new Accepted(at, at, 1))]));

    private static Entry Get(long index) =>
        new(index, 1, EntryKind.Command, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Get("key"))));

    private static Entry Put(long index) => new(index, 1, EntryKind.Command, SnapshotFixture.Put($"key{index}", "value"));

    private static Entry ExpensiveTxn(long index) =>
        new(index, 1, EntryKind.Command, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("txn"), Txns.Get("key", revision: 1))));

    private sealed class EmptyState(KeyValueStore store, long revision) : IStateRestore
    {
        public void Read(ISnapshotSource source) => throw new NotSupportedException();

        public void Install() => store.ReplaceState(new(new(), revision, store.Compacted, store.View.Auth, store.View.Alarms, store.Level));
    }

    /// <summary>Records the applied index each time a read is answered.</summary>
    private sealed class ReadingNode(ReplicaView view, List<long> appliedIndexes) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is StateApplied) appliedIndexes.Add(view.State.AppliedIndex);
        }
    }

    /// <summary>Records, for each batch of answers, how many applied entries were still unanswered.</summary>
    private sealed class AnsweringNode(ActorHost context, NodeMetrics tally, List<long> backlogs) : UntypedActor
    {
        private long _sent;

        /// <summary>The number of applied entries at each pause.</summary>
        public List<long> Pauses { get; init; } = [];

        protected override void OnReceive(object message)
        {
            if (message is StateApplied { IsPaused: true })
            {
                Pauses.Add(tally.Applied);
                context.Storage.Tell(ApplyMore.Instance);
            }

            if (message is not StateApplied { Waits: [_, ..] commands }) return;
            backlogs.Add(tally.Applied - _sent);
            _sent += commands.Length;
        }
    }
}
