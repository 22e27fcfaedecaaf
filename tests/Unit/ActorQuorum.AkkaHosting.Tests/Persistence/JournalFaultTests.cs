using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

[Collection(nameof(SharedNode))]
public sealed class JournalFaultTests(SharedNode shared)
{
    private static readonly string s_drafts = NoteSerializer.Settings + $$"""
        akka.persistence.journal.actorquorum.event-adapters.draft = "{{typeof(DraftAdapter).AssemblyQualifiedName}}"
        akka.persistence.journal.actorquorum.event-adapter-bindings { "{{typeof(Draft).AssemblyQualifiedName}}" = draft }
        """;

    private readonly InterceptedNode _node = new(shared.Node);

    [Fact]
    public async Task A_second_writer_fails_even_after_a_rejection_has_moved_it_ahead()
    {
        await using var first = new PluginSystem(shared.Store);
        await using var second = new PluginSystem(shared.Store, first.KeyPrefix, NoteSerializer.Settings);
        await first.WriteAsync("a", 1, "first");

        (await second.FailToWriteAsync("a", 1, "second", "second")).Message
            .ShouldStartWith("Cannot store the events of 'a': another writer has stored events up to sequence number 1");
        await first.WriteAsync("a", 2, "first");
        (await second.TryWriteAsync(PluginSystem.Atomic("a", 2, new Note("bad"))))[0].ShouldBeOfType<WriteMessageRejected>();
        (await second.FailToWriteAsync("a", 3, "second")).Message.ShouldContain("another writer");

        (await first.ReplayAsync("a")).Payloads.ShouldBe(["first", "first"]);
    }

    [Fact]
    public async Task An_actor_whose_events_are_all_lost_stops_without_writing()
    {
        await using var plugins = new PluginSystem(shared.Store, settings: s_drafts);
        var notebook = plugins.System.ActorOf(Props.Create(() => new Notebook("a", null)));
        notebook.Tell(new Draft("lost"));
        await notebook.Ask<string>("texts").InTime();
        await shared.Store.DeleteAsync(StoreRange.StartingWith(plugins.Root));

        notebook.Tell(new Draft("ahead"));

        await notebook.WatchAsync().InTime();
        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false, new long[] { 1, 2 })]
    [InlineData(true, new long[0])]
    public async Task An_actor_deletes_beyond_the_journal_only_behind_a_stored_snapshot(bool hasSnapshot, long[] kept)
    {
        await using var plugins = new PluginSystem(shared.Store, settings: s_drafts);
        await plugins.WriteAsync("a", 1, "one", "two");
        if (hasSnapshot) await plugins.SaveAsync("a", 4, "copied");
        var notebook = plugins.System.ActorOf(Props.Create(() => new Notebook("a", null)));
        await notebook.Ask<string>("texts").InTime();
        var unhandled = new Inbox(plugins.System);
        plugins.System.EventStream.Subscribe(unhandled.Ref, typeof(Akka.Event.UnhandledMessage));

        Akka.Persistence.Persistence.Instance.Apply(plugins.System).JournalFor(plugins.Ids.Journal)
            .Tell(new DeleteMessagesTo("a", 4, notebook));

        var answer = (await unhandled.NextAsync()).ShouldBeOfType<Akka.Event.UnhandledMessage>().Message;
        (answer is DeleteMessagesSuccess).ShouldBe(hasSnapshot);
        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBe(kept);
    }

    [Fact]
    public async Task The_last_write_of_an_actor_that_has_stopped_leaves_no_hole()
    {
        await using var plugins = new PluginSystem(shared.Store);
        var notebook = plugins.System.ActorOf(Props.Create(() => new Notebook("a", null)));
        await notebook.GracefulStop(Eventually.Deadline);
        await Eventually.ShouldBeAsync(() => ((ActorRefWithCell)notebook).Underlying.Props.Type != typeof(Notebook), "Akka has cleaned up");

        Akka.Persistence.Persistence.Instance.Apply(plugins.System).JournalFor(plugins.Ids.Journal)
            .Tell(new WriteMessages([PluginSystem.Atomic("a", 7, "ahead")], notebook, 1));

        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task A_writer_that_is_ahead_of_a_restored_journal_fails_and_continues_after_a_recovery(int restored)
    {
        await using var plugins = new PluginSystem(shared.Store);
        for (var number = 1; number <= restored; number++) await plugins.WriteAsync("a", number, "kept");

        (await plugins.FailToWriteAsync("a", 7, "ahead")).Message.ShouldMatch($"ends at sequence number {restored}, .* at 6, .* gap");
        await plugins.WriteAsync("a", (await plugins.ReplayAsync("a")).Highest + 1, "next");

        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBe(Enumerable.Range(1, restored + 1).Select(number => (long)number));
    }

    [Fact]
    public async Task An_actor_continues_behind_a_snapshot_that_is_ahead_of_the_journal()
    {
        await using var plugins = new PluginSystem(shared.Store, settings: s_drafts);
        await plugins.SaveAsync("a", 6, "copied");
        var notebook = plugins.System.ActorOf(Props.Create(() => new Notebook("a", null)));

        notebook.Tell(new Draft("bad"));
        notebook.Tell(new Draft("next"));

        (await notebook.Ask<string>("texts").InTime()).ShouldBe("[copied]next");
        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([8]);
    }

    [Fact]
    public async Task Waiting_writes_share_an_append_and_a_conflict_fails_only_its_own_write()
    {
        await using var plugins = new PluginSystem(_node.Store);
        await plugins.WriteAsync("id20", 1, "earlier");
        await plugins.WriteAsync("last", 1, "earlier");
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _node.OnWrite = async send =>
        {
            await release.Task;
            return await send();
        };

        var writes = Enumerable.Range(0, 100).Select(i => plugins.TryWriteAsync(PluginSystem.Atomic($"id{i}", 1, i))).ToList();
        await plugins.ReplayAsync("last");
        release.SetResult();

        var answers = await Task.WhenAll(writes);
        answers.Index().Where(answer => answer.Item[0] is not WriteMessageSuccess).Select(answer => answer.Index).ShouldBe([20]);
        var records = await shared.Store.RangeAsync(Stores.StoreRange.StartingWith($"{plugins.Root}e"));
        records.Entries.GroupBy(entry => entry.ModRevision).Max(txn => txn.Count()).ShouldBeGreaterThan(1);
    }

    [Fact]
    public async Task A_late_write_of_a_failed_actor_has_no_effect_after_its_successor_has_written()
    {
        await using var plugins = new PluginSystem(_node.Store);
        await plugins.WriteAsync("a", 1, "e1");
        await plugins.WriteAsync("a", 2, "e2");
        Func<Task<CommandResult>>? late = null;
        _node.OnWrite = send =>
        {
            late = send;
            throw new QuorumException(QuorumError.OutcomeUnknown, "outcome unknown");
        };
        (await plugins.FailToWriteAsync("a", 3, "late", "late"))
            .ShouldBeOfType<QuorumException>().Error.ShouldBe(QuorumError.OutcomeUnknown);

        _node.OnWrite = send => send();
        await plugins.WriteAsync("a", 3, "e3");
        await late!();

        (await plugins.ReplayAsync("a")).Payloads.ShouldBe(["e1", "e2", "e3"]);
    }

    [Fact]
    public async Task A_recovery_waits_for_the_write_that_is_in_progress()
    {
        await using var plugins = new PluginSystem(_node.Store);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _node.OnWrite = async send =>
        {
            await release.Task;
            return await send();
        };

        var write = plugins.WriteAsync("a", 1, "e1");
        var replay = plugins.ReplayAsync("a");
        await plugins.ReplayAsync("b");
        release.SetResult();

        await write;
        (await replay).Payloads.ShouldBe(["e1"]);
    }

    [Fact]
    public async Task Without_a_quorum_a_recovery_fails_with_the_cause_and_works_again_at_once()
    {
        await using var plugins = new PluginSystem(_node.Store);
        await plugins.WriteAsync("a", 1, "e1");
        _node.OnRead = () => throw new QuorumException(QuorumError.NoLeader, "no leader");

        // Akka's default circuit breaker would open after ten failures.
        for (var i = 0; i < 12; i++)
        {
            (await Should.ThrowAsync<QuorumException>(() => plugins.ReplayAsync("a"))).Message.ShouldMatch("'a': no leader.*no quorum");
            (await plugins.AskSnapshotsAsync<LoadSnapshotFailed>(new LoadSnapshot("a", SnapshotSelectionCriteria.Latest, 9)))
                .Cause.Message.ShouldContain("no quorum");
        }

        _node.OnRead = () => { };
        (await plugins.ReplayAsync("a")).Payloads.ShouldBe(["e1"]);
    }

    [Fact]
    public async Task Without_a_leader_the_waiting_writes_fail_with_the_cause_instead_of_waiting_in_turn()
    {
        await using var plugins = new PluginSystem(_node.Store);
        var (release, sends) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        _node.OnWrite = async _ =>
        {
            Interlocked.Increment(ref sends);
            await release.Task;
            throw new QuorumException(QuorumError.NoLeader, "no leader");
        };

        var writes = Enumerable.Range(0, 400).Select(i => plugins.FailToWriteAsync($"id{i}", 1, i)).ToList();
        await plugins.ReplayAsync("other");
        release.SetResult();

        (await Task.WhenAll(writes)).ShouldAllBe(failure => failure.Message.Contains("no quorum"));
        sends.ShouldBeLessThanOrEqualTo(4);
    }

    [Fact]
    public async Task A_write_above_the_request_size_of_the_nodes_fails_and_stores_nothing()
    {
        await using var plugins = new PluginSystem(shared.Store, settings: "akka.persistence.journal.actorquorum.max-write-size = 4MiB");

        (await plugins.FailToWriteAsync("a", 1, "small", new byte[2 << 20])).Message.ShouldContain("limits.request-size");

        (await plugins.GetKeyKindsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_invalid_setting_fails_the_recovery_with_its_name()
    {
        await using var plugins = new PluginSystem(shared.Store, settings: "akka.persistence.journal.actorquorum.key-prefix = \"a/b\"");

        (await Should.ThrowAsync<Exception>(() => plugins.ReplayAsync("a"))).Message.ShouldContain("key-prefix = 'a/b'");
        Should.Throw<ArgumentException>(() => new QuorumPersistenceOptions { KeyPrefix = "a/b" });
        Should.Throw<ArgumentException>(() => new QuorumPersistenceOptions { Identifier = "a.b" });
    }
}
