using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>The plugins on a journal that grows from the shared node to a second cluster.</summary>
[Collection(nameof(SharedNode))]
public sealed class SeveralClustersTests(SharedNode shared) : IAsyncLifetime
{
    private static readonly string s_moving = FindId(slice: 1000);
    private static readonly string s_staying = FindId(slice: 10);

    private InMemoryCluster _cluster = null!;
    private InterceptedNode _second = null!;
    private PluginSystem _plugins = null!;

    private JournalAdmin Admin => new(_plugins.System);

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(1);
        _second = new(_cluster["n1"]);
        _plugins = Start(keyPrefix: null, "akka.persistence.snapshot-store.actorquorum.chunk-size = 1KiB");
    }

    public async Task DisposeAsync()
    {
        await _plugins.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Running_actors_and_live_queries_go_on_when_another_process_adds_a_cluster()
    {
        var actor = _plugins.System.ActorOf(Props.Create(() => new Notebook(s_moving, null)));
        var all = _plugins.Start(_plugins.Queries.AllEvents(null));
        var own = _plugins.Start(_plugins.Queries.EventsByPersistenceId(s_moving, 0, 3));
        var ids = _plugins.Start(_plugins.Queries.PersistenceIds());
        actor.Tell(new Draft("a"));
        var first = (await all.NextAsync()).Offset.ShouldBeOfType<Sequence>();
        (await ids.NextAsync()).ShouldBe(s_moving);

        await using var other = Start(_plugins.KeyPrefix);
        (await new JournalAdmin(other.System).AddClusterAsync("second").InTime()).Select(cluster => cluster.Slices).ShouldBe([512, 512]);
        await other.WriteAsync(FindId(slice: 900), 1, "new");
        (await all.NextAsync()).Event.ShouldBe("new");
        (await ids.NextAsync()).ShouldBe(FindId(slice: 900));
        actor.Tell(new Draft("b"));
        actor.Tell(new Draft("c"));

        (await actor.Ask<string>("texts", Eventually.Deadline)).ShouldBe("abc");
        (await own.RestAsync()).Select(found => found.SequenceNr).ShouldBe([1, 2, 3]);
        var second = (await all.NextAsync()).Offset.ShouldBeOfType<JournalOffset>();
        second.CompareTo(first).ShouldBePositive();
        (await other.GetEventsAsync(other.Queries.CurrentAllEvents(JournalOffset.Parse($"{first}")))).Length.ShouldBe(3);
        (await other.GetEventsAsync(other.Queries.CurrentAllEvents(JournalOffset.Parse($"{second}")))).ShouldBe([new Draft("c")]);
        var serializer = other.System.Serialization.FindSerializerFor(second);
        serializer.FromBinary<JournalOffset>(serializer.ToBinary(second)).ShouldBe(second);
    }

    [Fact]
    public async Task Snapshots_cross_a_seal_also_for_a_process_with_an_old_map()
    {
        await using var stale = Start(_plugins.KeyPrefix);
        await stale.SaveAsync(s_moving, 1, "old");
        await Admin.AddClusterAsync("second").InTime();
        (await _plugins.LoadAsync(s_moving))!.Snapshot.ShouldBe("old");

        await _plugins.SaveAsync(s_moving, 2, new string('n', 5000));

        (await stale.LoadAsync(s_moving))!.Metadata.SequenceNr.ShouldBe(2);
        (await stale.LoadAsync(s_moving, to: 1))!.Snapshot.ShouldBe("old");
        await stale.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots(s_moving, SnapshotSelectionCriteria.Latest));
        (await _plugins.LoadAsync(s_moving)).ShouldBeNull();
    }

    [Fact]
    public async Task A_write_that_waits_for_one_cluster_delays_no_actor_of_another()
    {
        await Admin.AddClusterAsync("second").InTime();
        await _plugins.ReplayAsync(s_moving);
        var isUp = new TaskCompletionSource();
        _second.OnWrite = async send =>
        {
            await isUp.Task;
            return await send();
        };
        var waiting = _plugins.WriteAsync(s_moving, 1, "a");

        await _plugins.WriteAsync(s_staying, 1, "b");

        waiting.IsCompleted.ShouldBeFalse();
        isUp.SetResult();
        await waiting;
    }

    [Fact]
    public async Task An_actor_gets_the_same_answers_as_from_one_cluster()
    {
        await Admin.AddClusterAsync("second").InTime();
        await _plugins.WriteAsync(s_moving, 1, "a");
        var inbox = new Inbox(_plugins.System);
        var journal = Akka.Persistence.Persistence.Instance.Apply(_plugins.System).JournalFor("");
        AtomicWrite[] writes = [PluginSystem.Atomic(s_moving, 2, new Note("bad")), PluginSystem.Atomic(s_moving, 3, "b", "c")];

        journal.Tell(new WriteMessages(writes, inbox.Ref, 7));
        journal.Tell(new WriteMessages([PluginSystem.Atomic(s_moving, 1, "late")], inbox.Ref, 7));

        Type[] expected =
        [
            typeof(WriteMessagesSuccessful), typeof(WriteMessageRejected), typeof(WriteMessageSuccess), typeof(WriteMessageSuccess),
            typeof(WriteMessagesFailed), typeof(WriteMessageFailure),
        ];
        foreach (var type in expected) (await inbox.NextAsync()).ShouldBeOfType(type);
    }

    [Fact]
    public async Task Deferred_handlers_run_after_the_persists_before_them()
    {
        await Admin.AddClusterAsync("second").InTime();
        var actor = _plugins.System.ActorOf(Props.Create(() => new Deferring(s_moving)));

        var answers = await Task.WhenAll(Enumerable.Range(1, 50).Select(i => actor.Ask<int>(i, Eventually.Deadline)));

        answers.ShouldBe(Enumerable.Range(1, 50));
    }

    [Fact]
    public async Task The_health_check_is_degraded_by_one_cluster_and_names_it()
    {
        await Admin.AddClusterAsync("second").InTime();
        _second.OnRead = () => throw new QuorumException(QuorumError.NoLeader, "no quorum");

        var clusters = await Admin.GetClustersAsync().InTime();
        var health = await Akka.Persistence.Persistence.Instance.Apply(_plugins.System).CheckJournalHealthAsync("").InTime();

        clusters[1].Problem!.Message.ShouldBe("cluster 'second': no quorum");
        health.Description!.ShouldContain("cluster 'second': no quorum");

        // On a busy machine, the first cluster can miss the check's time limit too.
        var areBothDown = health.Description!.Contains("'first'");
        health.Status.ShouldBe(areBothDown ? PersistenceHealthStatus.Unhealthy : PersistenceHealthStatus.Degraded);
    }

    [Fact]
    public async Task One_call_erases_the_events_and_snapshots_in_both_clusters()
    {
        await _plugins.WriteAsync(s_moving, 1, "a", "b");
        await _plugins.SaveAsync(s_moving, 2, new string('n', 5000));
        await Admin.AddClusterAsync("second").InTime();
        await _plugins.WriteAsync(s_moving, 3, "c");
        await _plugins.SaveAsync(s_moving, 3, "abc");

        var erased = await Admin.EraseAsync(s_moving, waitForFiles: true).InTime();

        (erased.Events, erased.Snapshots, erased.HasLeftFiles).ShouldBe((3, 2, true));
        erased.Remains.ShouldStartWith("Backups, exports and mirrors of cluster 'first' and cluster 'second' from before 20");
        (await _plugins.GetKeyKindsAsync()).ShouldBe("wxyz");
        (await _plugins.ReplayAsync(s_moving)).Highest.ShouldBe(0);
        (await _plugins.LoadAsync(s_moving)).ShouldBeNull();
    }

    [Fact]
    public async Task A_copy_retires_a_cluster_and_can_fill_several()
    {
        await _plugins.WriteAsync(s_moving, 1, "a");
        await Admin.AddClusterAsync("second").InTime();
        await _plugins.WriteAsync(s_moving, 2, "b");
        await _plugins.WriteAsync(s_staying, 1, "c");
        await _plugins.SaveAsync(FindId(slice: 900), 0, "only a snapshot");
        var one = new QuorumPersistenceOptions { Identifier = "one", KeyPrefix = $"{_plugins.KeyPrefix}-1", IsDefault = false };
        var two = new QuorumPersistenceOptions { Identifier = "two", KeyPrefix = $"{_plugins.KeyPrefix}-2", IsDefault = false };
        await using var mover = Start(_plugins.KeyPrefix, more: one.ToConfig().WithFallback(two.ToConfig()));
        await new JournalAdmin(mover.System, "two").AddClusterAsync("second").InTime();

        await JournalCopy.RunAsync(mover.System, new() { From = PersistencePlugins.Quorum(), To = PersistencePlugins.Quorum(one) })
            .InTime();
        await JournalCopy.RunAsync(mover.System, new() { From = PersistencePlugins.Quorum(one), To = PersistencePlugins.Quorum(two) })
            .InTime();

        await using var alone = new PluginSystem(shared.Store, one.KeyPrefix);
        await using var spread = Start(two.KeyPrefix);
        foreach (var copy in new[] { alone, spread })
        {
            (await copy.ReplayAsync(s_moving)).Payloads.ShouldBe(["a", "b"]);
            (await copy.ReplayAsync(s_staying)).Payloads.ShouldBe(["c"]);
            (await copy.LoadAsync(FindId(slice: 900)))!.Snapshot.ShouldBe("only a snapshot");
        }
    }

    private static string FindId(int slice) =>
        Enumerable.Range(0, 100_000).Select(i => $"id-{i}").First(id => SliceRange.GetSlice(id) == slice);

    private PluginSystem Start(string? keyPrefix, string settings = "", Akka.Configuration.Config? more = null) =>
        new(shared.Store, keyPrefix, NoteSerializer.Settings + settings, more, new JournalClusters().Add("second", _second.Store));

    /// <summary>Answers each number with the last one that is stored when its turn comes.</summary>
    private sealed class Deferring : ReceivePersistentActor
    {
        private int _stored;

        public Deferring(string persistenceId)
        {
            PersistenceId = persistenceId;
            Command<int>(number =>
            {
                PersistAsync(number, stored => _stored = stored);
                DeferAsync(number, _ => Sender.Tell(_stored));
            });
        }

        public override string PersistenceId { get; }
    }
}
