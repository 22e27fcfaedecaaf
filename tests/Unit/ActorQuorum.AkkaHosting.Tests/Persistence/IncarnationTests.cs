using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>Real persistent actors, whose messages must lead both plugins to the same incarnation.</summary>
public sealed class IncarnationTests(SharedNode shared) : PluginTestBase(shared)
{
    [Fact]
    public async Task An_actor_that_outlives_its_erasure_stores_nothing_beside_the_new_life()
    {
        var old = Start();
        await AskAsync(old, 'a', 'b', "load");
        await new JournalAdmin(Plugins.System).EraseAsync("id").InTime();

        (await AskAsync(old, "save")).ShouldBeOfType<SaveSnapshotFailure>();
        await AskAsync(Start(), 'x', 'y');

        (await AskAsync(old, "save")).ShouldBeOfType<SaveSnapshotFailure>();
        (await AskAsync(old, "delete")).ShouldBeOfType<DeleteMessagesFailure>();
        (await AskAsync(old, 'c')).ShouldBeOfType<QuorumException>();
        (await AskAsync(Start(), "get")).ShouldBe("xy");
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

    private IActorRef Start(PluginSystem? plugins = null, TaskCompletionSource<Exception>? failure = null) =>
        (plugins ?? Plugins).System.ActorOf(Props.Create(() => new Word(failure)));

    private sealed record Answer(object Value);

    private sealed class Word : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<Exception>? _failure;
        private string _text = "";
        private IActorRef _asker = ActorRefs.Nobody;

        public Word(TaskCompletionSource<Exception>? failure)
        {
            _failure = failure;
            Recover<SnapshotOffer>(offer => _text = (string)offer.Snapshot);
            Recover<string>(letter => _text += letter);
            Command<char>(letter =>
            {
                _asker = Sender;
                Persist($"{letter}", _ => _asker.Tell(new Answer(_text += letter)));
            });
            Command<string>(command =>
            {
                _asker = Sender;
                if (command == "save") SaveSnapshot(_text);
                else if (command == "delete") DeleteMessages(LastSequenceNr);
                else if (command == "load") LoadSnapshot("id", SnapshotSelectionCriteria.Latest, long.MaxValue);
                else if (command == "forget") DeleteSnapshots(SnapshotSelectionCriteria.Latest);
                else _asker.Tell(new Answer(_text));
            });
            CommandAny(result => _asker.Tell(new Answer(result)));
        }

        public override string PersistenceId => "id";

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(new Answer(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _failure?.SetResult(reason);
    }
}
