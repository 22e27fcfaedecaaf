using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>Real persistent actors, whose messages must lead both plugins to the same incarnation.</summary>
public sealed class IncarnationTests(SharedNode shared) : PluginTestBase(shared)
{
    [Theory]
    [InlineData("save", "")]
    [InlineData("save", "xy")]
    [InlineData("delete", "")]
    [InlineData("delete", "xy")]
    [InlineData("forget", "xy")]
    [InlineData('c', "xy")]
    public async Task An_actor_that_another_process_has_erased_stores_nothing_and_stops_at_its_next_request(object command, string reused)
    {
        await using var other = new PluginSystem(Shared.Store, Plugins.KeyPrefix);
        var old = Start();
        await AskAsync(old, 'a', 'b', "load");
        await new JournalAdmin(other.System).EraseAsync("id").InTime();
        if (reused.Length > 0) await AskAsync(Start(other), [.. reused.Cast<object>(), "save"]);
        var keys = await Plugins.GetKeyKindsAsync();

        old.Tell(command);

        await old.WatchAsync().InTime();
        (await Plugins.GetKeyKindsAsync()).ShouldBe(keys);
        (await AskAsync(Start(), "get")).ShouldBe(reused);
    }

    [Fact]
    public async Task An_erasure_stops_the_actor_of_its_id_while_the_id_is_blocked_and_says_why()
    {
        var node = new InterceptedNode(Shared.Node);
        await using var plugins = new PluginSystem(node.Store, settings: "akka.loglevel = WARNING\nakka.loggers = []");
        var log = new Inbox(plugins.System);
        var erased = Start(plugins);
        var bystander = Start(plugins, id: "other");
        await AskAsync(erased, 'a');
        await AskAsync(bystander, 'b');
        plugins.System.EventStream.Subscribe(log.Ref, typeof(Warning));
        node.OnWrite = async send =>
        {
            var result = await send();
            if (!(await plugins.GetKeyKindsAsync()).Contains("ee")) await erased.WatchAsync().InTime();
            return result;
        };

        await new JournalAdmin(plugins.System).EraseAsync("id").InTime();

        $"{(await log.NextAsync()).ShouldBeOfType<Warning>().Message}".ShouldMatch("^Stopping the persistent actor .* is being erased");
        (await AskAsync(bystander, "get")).ShouldBe("b");
    }

    [Fact]
    public async Task An_erasure_that_fails_stops_the_actor_only_if_it_has_blocked_the_id()
    {
        var node = new InterceptedNode(Shared.Node);
        await using var plugins = new PluginSystem(node.Store);
        var actor = Start(plugins);
        await AskAsync(actor, 'a');
        node.OnWrite = _ => throw new QuorumException(QuorumError.Stopped, "not sent");
        await Should.ThrowAsync<QuorumException>(new JournalAdmin(plugins.System).EraseAsync("id").InTime());
        (await AskAsync(actor, "get")).ShouldBe("a");

        node.OnWrite = async send =>
        {
            await send();
            throw new QuorumException(QuorumError.OutcomeUnknown, "no response");
        };
        await Should.ThrowAsync<QuorumException>(new JournalAdmin(plugins.System).EraseAsync("id").InTime());

        await actor.WatchAsync().InTime();
    }

    [Fact]
    public async Task Each_rollback_that_the_client_notices_stops_exactly_the_actors_that_have_lost_state()
    {
        using var client = new RollbackGateway(Shared.Store.Gateway);
        await using var plugins = new PluginSystem(new QuorumStore(client));
        var (kept, empty) = (Start(plugins, id: "kept"), Start(plugins, id: "empty"));
        await AskAsync(kept, 'k');
        await AskAsync(empty, "get");

        foreach (var unsaved in new object[] { 'b', "save" })
        {
            var keys = StoreRange.StartingWith(plugins.Root);
            var lost = Start(plugins, id: $"lost-{unsaved}");
            await AskAsync(lost, unsaved is char ? 'a' : "get");
            var backup = (await Shared.Store.RangeAsync(keys)).Entries;
            await AskAsync(lost, unsaved);
            foreach (var key in (await Shared.Store.RangeAsync(keys)).Entries.Select(entry => entry.Key))
                if (!backup.Any(entry => entry.Key.Span.SequenceEqual(key.Span)))
                    await Shared.Store.DeleteAsync(key);
            foreach (var entry in backup) await Shared.Store.PutAsync(entry.Key, entry.Value);

            await client.EndEpochAsync(failingReads: 3);

            await lost.WatchAsync().InTime();
            (await AskAsync(kept, "get")).ShouldBe("k");
            (await AskAsync(empty, "get")).ShouldBe("");
        }

        (await AskAsync(kept, 'l')).ShouldBe("kl");
    }

    [Fact]
    public async Task A_client_for_the_new_endpoints_of_a_cluster_checks_the_actors_at_once()
    {
        using var client = new RollbackGateway(Shared.Store.Gateway);
        var actor = Start();
        await AskAsync(actor, 'a');
        await Shared.Store.DeleteAsync(StoreRange.StartingWith(Plugins.Root));

        PluginConnections.Of(Plugins.System).LostState.Follow(new QuorumStore(client), mayBeRestored: true);

        await actor.WatchAsync().InTime();
    }

    [Fact]
    public async Task An_actor_whose_events_another_writer_has_continued_is_not_stopped_by_a_rejected_snapshot()
    {
        var old = Start();
        await AskAsync(old, 'a');
        await AskAsync(Start(), 'b');

        (await AskAsync(old, "save")).ShouldBeOfType<SaveSnapshotFailure>();

        (await AskAsync(old, "get")).ShouldBe("a");
    }

    [Theory]
    [InlineData("serialization")]
    [InlineData("full")]
    [InlineData("too large")]
    [InlineData("timeout")]
    public async Task A_delete_after_a_failed_snapshot_is_rejected_until_a_snapshot_is_saved(string cause)
    {
        var node = new InterceptedNode(Shared.Node);
        var timeout = cause == "timeout" ? "akka.persistence.snapshot-store.actorquorum.circuit-breaker.call-timeout = 10s" : "";
        await using var plugins = new PluginSystem(node.Store, settings: NoteSerializer.Settings + timeout);
        var actor = Start(plugins);
        await AskAsync(actor, 'a', 'b');
        var hung = new TaskCompletionSource<CommandResult>();
        node.OnWrite = _ => cause == "timeout"
            ? hung.Task
            : throw new QuorumException(cause == "full" ? QuorumError.NoSpace : QuorumError.TooLarge, cause);
        (await AskAsync(actor, cause == "serialization" ? "fail" : "save")).ShouldBeOfType<SaveSnapshotFailure>();
        node.OnWrite = send => send();

        (await AskAsync(actor, "delete")).ShouldBeOfType<DeleteMessagesFailure>().Cause.Message.ShouldContain("was not saved");

        hung.SetException(new QuorumException(QuorumError.TimedOut, "no response"));
        (await AskAsync(Start(plugins), "get")).ShouldBe("ab");
        (await AskAsync(actor, "save", 'c', "delete")).ShouldBeOfType<DeleteMessagesSuccess>();
    }

    [Fact]
    public async Task After_a_failed_snapshot_an_actor_deletes_only_what_its_earlier_snapshot_replaces()
    {
        var actor = Start();
        await AskAsync(actor, 'a', "save", 'b', "save", 'c', "fail");

        (await AskAsync(actor, new DeleteTo(long.MaxValue))).ShouldBeOfType<DeleteMessagesFailure>();
        (await AskAsync(actor, new DeleteTo(2))).ShouldBeOfType<DeleteMessagesSuccess>();
        (await AskAsync(actor, "forget")).ShouldBeOfType<DeleteSnapshotsFailure>().Cause.Message.ShouldContain("was not saved");
        (await AskAsync(actor, new SnapshotSelectionCriteria(1))).ShouldBeOfType<DeleteSnapshotsSuccess>();
        (await AskAsync(actor, new DeleteTo(2))).ShouldBeOfType<DeleteMessagesSuccess>();

        (await AskAsync(Start(), "get")).ShouldBe("abc");
    }

    [Fact]
    public async Task A_failed_snapshot_is_remembered_when_the_actor_restarts()
    {
        var actor = Start();
        await AskAsync(actor, 'a', "fail");

        actor.Tell("crash");

        (await AskAsync(actor, "delete")).ShouldBeOfType<DeleteMessagesFailure>();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_delete_that_does_not_await_its_snapshot_depends_on_the_outcome_of_the_save(bool fails)
    {
        var actor = Start();
        var responses = new Inbox(Plugins.System);
        await AskAsync(actor, 'a', 'b');

        actor.Tell(fails ? "fail and delete" : "save and delete", responses.Ref);

        Answer[] answers = [(Answer)await responses.NextAsync(), (Answer)await responses.NextAsync()];
        answers.Count(answer => answer.Value is DeleteMessagesSuccess).ShouldBe(fails ? 0 : 1);
        (await AskAsync(Start(), "get")).ShouldBe("ab");
    }

    [Fact]
    public async Task An_actor_that_never_saves_a_snapshot_can_delete_its_events()
    {
        (await AskAsync(Start(), 'a', "delete")).ShouldBeOfType<DeleteMessagesSuccess>();

        (await AskAsync(Start(), "get")).ShouldBe("");
    }

    [Fact]
    public async Task A_recovery_fails_without_the_snapshot_that_replaced_its_events_unless_the_actor_has_deleted_it()
    {
        var settings = $"akka.persistence.snapshot-store.actorquorum.key-prefix = {Plugins.KeyPrefix}-own";
        await using var plugins = new PluginSystem(Shared.Store, Plugins.KeyPrefix, settings);
        await AskAsync(Start(plugins), 'a', 'b', "save", "delete", 'c');
        (await AskAsync(Start(plugins), "get")).ShouldBe("abc");
        var snapshots = StoreRange.StartingWith($"akka-persistence/{Plugins.KeyPrefix}-own/s");
        var snapshot = (await Shared.Store.RangeAsync(snapshots)).Entries.Single();

        await Shared.Store.DeleteAsync(snapshots);
        var failure = new TaskCompletionSource<Exception>();
        Start(plugins, failure);
        (await failure.Task.InTime()).Message.ShouldContain("the snapshot that replaced them is missing");

        await Shared.Store.PutAsync(snapshot.Key, snapshot.Value);
        await AskAsync(Start(plugins), "forget");
        (await AskAsync(Start(plugins), "get")).ShouldBe("c");
    }

    [Fact]
    public async Task A_snapshot_beside_its_events_that_an_earlier_release_deletes_is_not_missed()
    {
        await AskAsync(Start(), 'a', 'b', "save", "delete", 'c');

        await Shared.Store.DeleteAsync(StoreRange.StartingWith($"{Plugins.Root}s"));

        (await AskAsync(Start(), "get")).ShouldBe("c");
    }

    [Fact]
    public async Task An_actor_goes_on_after_its_program_has_deleted_its_snapshot()
    {
        var actor = Start();
        await AskAsync(actor, 'a', "save");

        await Plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots("id", SnapshotSelectionCriteria.Latest));

        (await AskAsync(actor, "delete")).ShouldBeOfType<DeleteMessagesSuccess>();
    }

    private static async Task<object> AskAsync(IActorRef actor, params object[] commands)
    {
        object answer = "";
        foreach (var command in commands) answer = (await actor.Ask<Answer>(command, Eventually.Deadline)).Value;
        return answer;
    }

    private IActorRef Start(PluginSystem? plugins = null, TaskCompletionSource<Exception>? failure = null, string id = "id") =>
        (plugins ?? Plugins).System.ActorOf(Props.Create(() => new Word(id, failure)));

    private sealed record Answer(object Value);

    private sealed record DeleteTo(long SequenceNr);

    /// <summary>Reports a rollback as a client does, and then fails some reads, like a cluster that is not ready yet.</summary>
    private sealed class RollbackGateway : GatewayDecorator, IStoreGateway, IDisposable
    {
        private CancellationTokenSource _ended = new();
        private volatile ClusterEpoch _epoch;
        private int _failingReads;

        public RollbackGateway(IStoreGateway inner)
            : base(inner) => _epoch = new(Task.CompletedTask, _ended.Token);

        ClusterEpoch? IStoreGateway.Epoch => _epoch;

        public Task EndEpochAsync(int failingReads)
        {
            Volatile.Write(ref _failingReads, failingReads);
            var ended = Interlocked.Exchange(ref _ended, new());
            _epoch = new(Task.CompletedTask, _ended.Token);
            return ended.CancelAsync();
        }

        public override Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            Interlocked.Decrement(ref _failingReads) >= 0
                ? Task.FromException<CommandResult>(new QuorumException(QuorumError.Refused, "not accepted yet"))
                : base.QueryAsync(query, consistency, cancellationToken);

        public void Dispose() => _ended.Dispose();
    }

    private sealed class Word : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<Exception>? _failure;
        private string _text = "";
        private IActorRef _asker = ActorRefs.Nobody;

        public Word(string id, TaskCompletionSource<Exception>? failure)
        {
            PersistenceId = id;
            _failure = failure;
            Recover<SnapshotOffer>(offer => _text = (string)offer.Snapshot);
            Recover<string>(letter => _text += letter);
            Command<char>(letter =>
            {
                _asker = Sender;
                Persist($"{letter}", _ => _asker.Tell(new Answer(_text += letter)));
            });
            Command<string>(commands =>
            {
                _asker = Sender;
                foreach (var command in commands.Split(" and "))
                {
                    if (command == "save") SaveSnapshot(_text);
                    else if (command == "fail") SaveSnapshot(new Note("bad"));
                    else if (command == "crash") throw new InvalidOperationException("crash");
                    else if (command == "delete") DeleteMessages(LastSequenceNr);
                    else if (command == "load") LoadSnapshot(id, SnapshotSelectionCriteria.Latest, long.MaxValue);
                    else if (command == "forget") DeleteSnapshots(SnapshotSelectionCriteria.Latest);
                    else _asker.Tell(new Answer(_text));
                }
            });
            Command<DeleteTo>(delete =>
            {
                _asker = Sender;
                DeleteMessages(delete.SequenceNr);
            });
            Command<SnapshotSelectionCriteria>(criteria =>
            {
                _asker = Sender;
                DeleteSnapshots(criteria);
            });
            CommandAny(result => _asker.Tell(new Answer(result)));
        }

        public override string PersistenceId { get; }

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(new Answer(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _failure?.SetResult(reason);
    }
}
