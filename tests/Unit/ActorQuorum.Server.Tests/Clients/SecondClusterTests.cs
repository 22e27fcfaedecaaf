using ActorQuorum.Client;
using ActorQuorum.ClientSimulation;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>Which of two clusters a client uses, in virtual time.</summary>
public sealed class SecondClusterTests
{
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 1);
    private readonly ClientRouter _entrance;
    private readonly SimulatedProgram _program;
    private string _endpoints = "n1:2379,n2:2379,n3:2379";

    public SecondClusterTests()
    {
        _entrance = new(_cluster, ClientRouterKind.Direct);
        _cluster.RunUntilLeader();
        _program = _cluster.StartProgram("service");
        Put(Connect(), "where", "first");
    }

    [Fact]
    public void A_new_client_waits_for_its_slower_addresses()
    {
        AddStranger(ForeignClusterKind.Empty, "n1");
        foreach (var node in _cluster.Nodes) _cluster.Pause(node, TimeSpan.FromSeconds(1.5));

        Where(Connect()).ShouldBe("first");
    }

    [Fact]
    public void A_new_client_refuses_to_choose_between_equals()
    {
        AddStranger(ForeignClusterKind.Twin, "n1");
        _endpoints = "n1:2379,n2:2379";

        var error = Should.Throw<QuorumException>(() => Put(Connect(), "key", ""));

        error.Error.ShouldBe(QuorumError.NoLeader);
        error.Message.ShouldContain("no cluster can be chosen from");
    }

    [Theory]
    [InlineData(nameof(ForeignClusterKind.Empty), "n1")]
    [InlineData(nameof(ForeignClusterKind.Drill), "n1")]
    [InlineData(nameof(ForeignClusterKind.Twin), "n1", "n2", "n3")]
    public void No_outage_moves_a_client_to_a_cluster_that_does_not_replace_its_own(string kind, params string[] names)
    {
        var store = Connect();
        Where(store);
        AddStranger(Enum.Parse<ForeignClusterKind>(kind), names);
        CrashAll();

        for (var i = 0; i < 4; i++) Should.Throw<QuorumException>(() => Where(store)).Message.ShouldContain("belongs to another cluster");
        _entrance.ForeignNodes.Clear();
        foreach (var node in _cluster.Nodes) _cluster.Restart(node);

        Put(store, "key", "").ShouldBeLessThan(10);
    }

    [Fact]
    public void A_new_client_uses_a_fork_only_at_most_of_its_addresses()
    {
        AddStranger(ForeignClusterKind.Drill, "n1");
        CrashAll();

        Should.Throw<QuorumException>(() => Where(Connect())).Message.ShouldContain("from the fork");
        _endpoints = "n1:2379";

        Where(Connect()).ShouldBe("first");
    }

    [Fact]
    public void New_and_running_clients_use_a_restored_cluster_although_an_old_member_returns()
    {
        var running = Connect();
        var watch = Watch(running);
        AddStranger(ForeignClusterKind.Restored, "n1");
        CrashAll();
        _cluster.Restart(_cluster["n2"]);
        _cluster.RunFor(TimeSpan.FromSeconds(1));

        Put(Connect(), "where", "restored");
        _cluster.RunFor(TimeSpan.FromSeconds(20));

        ShouldEndLoudly(watch);
        Where(running).ShouldBe("restored");
    }

    [Fact]
    public void A_new_client_prefers_one_member_to_a_drill()
    {
        var store = Connect();
        AddStranger(ForeignClusterKind.Drill, "n1");
        Put(store, "where", "after the backup");
        _endpoints = "n1:2379,n2:2379";

        Where(Connect()).ShouldBe("after the backup");
    }

    [Fact]
    public void A_restored_cluster_ends_watches_and_copies_load_again()
    {
        var store = Connect();
        var watch = Watch(store);
        var copy = _program.Run(async _ => new LocalCopy(store, StoreRange.All));
        var restored = ForeignCluster.Start(_cluster, ForeignClusterKind.Restored);
        Put(store, "lost", "");
        CrashAll();
        _entrance.ForeignNodes["n1"] = restored;
        ShouldEndLoudly(watch);

        Put(store, "new", "");

        _cluster.RunUntil(() => copy.Current.Entries.Keys.Select(key => $"{key}").SequenceEqual(["new", "where"]), "the copy is reloaded");
    }

    [Fact]
    public void A_lock_ends_although_the_restored_cluster_has_its_lease()
    {
        var store = Connect();
        var locks = _program.Run(async _ => new QuorumLocks(store, new() { TimeToLive = TimeSpan.FromHours(1) }));
        var lost = _program.Run(async _ => (await locks.AcquireAsync("lock")).Lost);
        AddStranger(ForeignClusterKind.Restored, "n1");
        CrashAll();

        _cluster.RunUntil(() => lost.IsCancellationRequested, "the lock is lost", withinSeconds: 4);

        Where(store).ShouldBe("first");
    }

    [Fact]
    public void A_holder_gives_up_before_another_client_takes_its_lock_in_a_restored_cluster()
    {
        var restored = ForeignCluster.Start(_cluster, ForeignClusterKind.Restored);
        var holder = Connect();
        var other = Connect();
        var lost = _program.Run(async _ => (await new QuorumLocks(holder).AcquireAsync("lock")).Lost);
        Where(other);
        _entrance.ForeignNodes["n1"] = restored;
        CrashAll();

        _program.Run(_ => new QuorumLocks(other).AcquireAsync("lock"));

        lost.IsCancellationRequested.ShouldBeTrue();
    }

    [Fact]
    public void A_client_follows_its_reloaded_endpoints_and_ignores_invalid_ones()
    {
        _endpoints = "n1:2379";
        var store = Connect();
        var watch = Watch(store);
        _endpoints = "n2:2379,no address";
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        Where(store).ShouldBe("first");

        _cluster.Crash(_cluster["n1"]);
        _endpoints = "n2:2379";

        ShouldDeliver(store, watch);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reloaded_list_does_not_take_a_client_from_its_running_cluster(bool hasOtherCluster)
    {
        _endpoints = "n1:2379";
        var store = Connect();
        var watch = Watch(store);
        if (hasOtherCluster) AddStranger(ForeignClusterKind.Empty, "n2");
        else _cluster.Crash(_cluster["n2"]);

        _endpoints = "n2:2379";

        for (var i = 0; i < 10; i++)
        {
            _cluster.RunFor(TimeSpan.FromSeconds(3));
            Where(store).ShouldBe("first");
        }

        ShouldDeliver(store, watch);
    }

    [Fact]
    public void A_quiet_watch_survives_a_compaction_and_the_crash_of_each_node()
    {
        var store = Connect();
        var watch = Watch(store);
        Put(store, "other", "");
        _cluster.RunUntilEnded(_cluster.Compact(_cluster.Leader!, Put(store, "other", "")));
        foreach (var node in _cluster.Nodes)
        {
            _cluster.RunFor(TimeSpan.FromSeconds(3));
            _cluster.Crash(node);
            _cluster.Restart(node);
        }

        ShouldDeliver(store, watch);
    }

    private QuorumClientOptions ReadOptions() => new() { Endpoints = [_endpoints], ReadAgain = ReadOptions };

    private QuorumStore Connect() => _program.Run(async _ => _entrance.Connect(_program.Link, () => _program.Process, ReadOptions()).Store);

    private long Put(QuorumStore store, string key, string value) => _program.Run(_ => store.PutAsync(key, value));

    private string? Where(QuorumStore store) => _program.Run(_ => store.GetAsync("where"))?.Value.ToString();

    private Task<StoreChanges> Watch(QuorumStore store)
    {
        var watch = _program.Run(async _ => store.WatchAsync(StoreRange.StartingWith("watched")).FirstAsync().AsTask());
        _cluster.RunFor(TimeSpan.FromSeconds(1));
        return watch;
    }

    private void ShouldDeliver(QuorumStore store, Task watch)
    {
        Put(store, "watched", "");
        _cluster.RunUntil(() => watch.IsCompleted, "the watch has the change");
        watch.Exception.ShouldBeNull();
    }

    private void ShouldEndLoudly(Task watch)
    {
        _cluster.RunUntil(() => watch.IsFaulted, "the watch fails");
        watch.Exception!.InnerException.ShouldBeOfType<CompactedException>().Message.ShouldContain("restored or replaced");
    }

    private void AddStranger(ForeignClusterKind kind, params string[] names)
    {
        var stranger = ForeignCluster.Start(_cluster, kind);
        foreach (var name in names) _entrance.ForeignNodes[name] = stranger;
    }

    private void CrashAll()
    {
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
    }
}
