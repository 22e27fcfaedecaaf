using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.BackgroundTasks;

/// <summary>All nodes of a process share one heap.</summary>
public sealed class HeapBudgetTests
{
    private const long MiB = 1 << 20;
    private readonly HeapBudget _account = new(160 * MiB);
    private readonly ActorLifetime _lifetime = new();
    private readonly MemoryBudget _pending;
    private TimeSpan _now;

    public HeapBudgetTests() => _pending = _account.Clients.CreateShare(divisor: 1);

    [Fact]
    public async Task A_node_that_fails_leaves_nothing_in_the_account()
    {
        var node = CreateNode();
        node.StorageStatus.LogSizeBytes = MiB;
        CreateWatch(node).Tick();
        _pending.TryReserve(MiB).ShouldBeTrue();
        _account.UsedBytes.ShouldBeGreaterThanOrEqualTo(2 * MiB);

        _lifetime.Fail(new IOException("the disk is gone"));

        await Eventually.ShouldBeAsync(() => _account.UsedBytes == 0, "the memory is returned");
    }

    [Fact]
    public void The_clients_of_two_nodes_share_a_quarter_of_the_heap()
    {
        var (first, second) = (_account.CreateBudget(1024 * MiB), _account.CreateBudget(1024 * MiB));
        first.TryReserve(30 * MiB).ShouldBeTrue();
        second.TryReserve(MiB).ShouldBeFalse();
        second.TryReserveRequest(5 * MiB).ShouldBeTrue("unread answers leave room for puts");
        second.TryReserveRequest(MiB).ShouldBeFalse();
        second.TryReserve(MemoryBudget.CallBytes).ShouldBeTrue("large requests leave room for small ones");
    }

    [Theory]
    [InlineData(20, 40)]
    [InlineData(50, 20)]
    [InlineData(70, 10)]
    public void Large_stores_leave_less_for_clients_but_never_nothing(long storeMiB, long clientMiB)
    {
        var budget = _account.CreateBudget(1024 * MiB);
        var streams = budget.CreateShare(divisor: 2);
        _account.Report("n1", storeMiB * MiB);
        _account.Report("n2", storeMiB * MiB).ShouldBe((2, storeMiB * MiB));
        (budget.LimitBytes, streams.LimitBytes).ShouldBe((clientMiB * MiB, clientMiB * MiB / 2));

        _account.Remove("n2");
        budget.LimitBytes.ShouldBe(40 * MiB);
    }

    [Fact]
    public void Streams_that_were_opened_before_the_store_grew_leave_room_for_small_calls()
    {
        var budget = _account.CreateBudget(1024 * MiB);
        var streams = budget.CreateShare(divisor: 2);
        streams.TryReserve(12 * MiB).ShouldBeTrue();

        _account.Report("n1", 110 * MiB);

        streams.TryReserve(MemoryBudget.StreamBytes).ShouldBeFalse();
        budget.TryReserveRequest(MemoryBudget.CallBytes).ShouldBeTrue();

        streams.ReturnAll();
        _account.Report("n1", 110 * MiB);
        budget.LimitBytes.ShouldBe(10 * MiB);
    }

    [Fact]
    public void Connections_that_were_opened_before_the_store_grew_still_get_buffers()
    {
        _account.Connections.TryReserve(27 * MiB).ShouldBeTrue();

        _account.Report("n1", 110 * MiB);

        _account.Connections.TryReserveRequest(4096).ShouldBeTrue();
    }

    [Fact]
    public void A_request_whose_copies_can_never_fit_gets_a_final_error()
    {
        var fixture = new NodeFixture(seed: 0, new HeapBudget(8 * MiB).CreateBudget(8 * MiB));
        var reply = new RecordedReply();

        fixture.Tell(
            new Request(RequestKind.Command, Consistency.Linearizable, NodeFixture.Put(1_200_000), TimeSpan.FromSeconds(7), reply));

        reply.Answers.ShouldBe([nameof(QuorumError.TooLarge)]);
        reply.Message.ShouldNotBeNull().ShouldContain("give the process more memory");
    }

    [Fact]
    public void The_default_quota_is_shared_with_the_other_nodes_and_a_configured_one_is_not()
    {
        var (shared, configured) = (CreateNode(), CreateNode(new() { QuotaBytes = 5 * MiB }));
        var quotaBytes = shared.Options.Log.GetQuotaBytes(shared.Options.Storage);
        _account.Report("other", 10 * MiB);

        CreateWatch(shared).Tick();
        CreateWatch(configured).Tick();

        (shared.Store.Limits.QuotaBytes, configured.Store.Limits.QuotaBytes).ShouldBe((quotaBytes - (10 * MiB), long.MaxValue));
        MemoryMonitor.GetQuotaShare(quotaBytes: 600, nodes: 3, othersBytes: 700).ShouldBe(100);
    }

    [Fact]
    public void Memory_that_stays_nearly_full_is_a_problem_until_it_is_free_again()
    {
        var node = CreateNode();
        var watch = CreateWatch(node);
        node.Memory.TryReserve(29 * MiB).ShouldBeTrue();
        watch.Tick();
        node.Problems.All.ShouldBeEmpty("a burst is no problem");

        _now += MemoryMonitor.DebounceTime;
        watch.Tick();
        node.Problems.Find(ProblemKind.MemoryNearlyFull)!.Description.ShouldEndWith("requests and responses use 29 of 40 MiB.");

        node.Memory.Return(29 * MiB);
        watch.Tick();
        _now += MemoryMonitor.DebounceTime;
        watch.Tick();
        node.Problems.All.ShouldBeEmpty();
    }

    [Fact]
    public void Large_requests_wait_while_others_fill_the_window_but_one_can_always_go()
    {
        var node = CreateNode();
        var pending = new PendingRequests(node.View, node.Options.Limits, node.Health, node.Memory, node.Metrics);
        var (huge, small) = (Create(new byte[6 * MiB]), Create(new byte[100]));
        var large = Enumerable.Range(0, 8).Select(_ => Create(new byte[MiB])).ToList();
        foreach (var request in large.Append(huge).Append(small)) pending.Add(request, _now);

        large.Count(request => pending.Admit(request) is null).ShouldBe(5);
        pending.Admit(large[0]).ShouldBeNull("a retry keeps its place");
        pending.Admit(small).ShouldBeNull();
        pending.Admit(huge).ShouldNotBeNull().CanWait.ShouldBeTrue();

        large.ForEach(request => pending.Remove(request));
        pending.Admit(huge).ShouldBeNull();

        static Request Create(ReadOnlyMemory<byte> put) =>
            new(RequestKind.Command, Consistency.Linearizable, put, TimeSpan.FromSeconds(7), new RecordedReply());
    }

    private MemoryMonitor CreateWatch(Replica node)
    {
        var monitor = new MemoryMonitor(
            new BackgroundTaskContext(node.View, () => _now, _ => { }), node.Options, node.Store.Limits,
            () => node.Store.Index.DeferredBytes, node.View.Values, node.Memory, node.Problems, _lifetime);
        monitor.ReleaseOnTermination(_pending);
        return monitor;
    }

    private Replica CreateNode(StorageOptions? storage = null) => TestReplica.Create(
        new RecordedPeers(), TestReplica.Options with { Log = storage ?? new() }, new KeyValueStore(),
        memory: _account.CreateBudget(1024 * MiB));
}
