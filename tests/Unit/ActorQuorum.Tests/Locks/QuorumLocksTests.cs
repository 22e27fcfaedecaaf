using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

public sealed class QuorumLocksTests : IAsyncLifetime
{
    // Long enough that no lease expires during a test.
    private static readonly QuorumLockOptions s_longLease = new() { TimeToLive = TimeSpan.FromMinutes(10) };
    private InMemoryCluster _cluster = null!;
    private QuorumNode _leader = null!;

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(3);
        _leader = await _cluster.LeaderAsync();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_lock_has_one_holder_at_a_time_and_an_increasing_fencing_token()
    {
        await using var locks = new QuorumLocks(_cluster["n1"].Store);
        await using var others = new QuorumLocks(_cluster["n2"].Store);
        var held = await locks.AcquireAsync("a").InTime();
        (held.Name, held.IsHeld, held.Lost.IsCancellationRequested).ShouldBe(("a", true, false));
        (await others.TryAcquireAsync("a").InTime()).ShouldBeNull();
        (await locks.TryAcquireAsync("a").InTime()).ShouldBeNull();
        await using (await others.AcquireAsync("b").InTime())
        {
        }

        (await held.ReleaseAsync().InTime()).ShouldBeTrue();
        held.IsHeld.ShouldBeFalse();
        await using var next = (await others.TryAcquireAsync("a", TimeSpan.FromSeconds(30)).InTime()).ShouldNotBeNull();
        next.FencingToken.ShouldBeGreaterThan(held.FencingToken);
        held.Lost.IsCancellationRequested.ShouldBeTrue();
    }

    /// <summary>
    /// One millisecond past the deadline, the remaining time is -1 ms, which equals <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </summary>
    [Fact]
    public async Task A_wait_that_is_exceeded_by_one_millisecond_times_out()
    {
        await using var locks = new QuorumLocks(_leader.Store, s_longLease);
        await using var others = new QuorumLocks(_leader.Store, new() { Time = new OneMillisecondClock() });
        await using var held = await locks.AcquireAsync("a").InTime();
        (await others.TryAcquireAsync("a").InTime()).ShouldBeNull();
    }

    [Fact]
    public async Task Waiters_acquire_a_lock_in_FIFO_order()
    {
        QuorumLocks[] owners = [.. _cluster.Nodes.Select(node => new QuorumLocks(node.Store))];
        var first = await owners[0].AcquireAsync("a").InTime();
        List<int> order = [];
        List<Task> waiting = [];
        for (var i = 0; i < 9; i++)
        {
            waiting.Add(HoldAsync(i));
            await CandidatesShouldBeAsync(i + 2);
        }

        await first.ReleaseAsync().InTime();
        await Task.WhenAll(waiting).InTime();
        order.ShouldBe(Enumerable.Range(0, 9));
        foreach (var owner in owners) await owner.DisposeAsync();

        async Task HoldAsync(int i)
        {
            await using var held = await owners[i % 3].AcquireAsync("a");
            order.Add(i);
        }
    }

    [Fact]
    public async Task A_thousand_locks_need_one_lease_and_one_keep_alive()
    {
        var (time, gateway) = (new ManualTime(), new UnreliableGateway(_cluster["n1"]));
        await using var locks = new QuorumLocks(new(gateway), s_longLease with { Time = time });
        var handles = await Task.WhenAll(Enumerable.Range(0, 1000).Select(i => locks.AcquireAsync($"{i}"))).InTime();
        handles.ShouldAllBe(each => each.IsHeld);
        (await _leader.Leases.ListAsync().InTime()).Count.ShouldBe(1);

        time.Advance(s_longLease.TimeToLive / 3);
        await Eventually.ShouldBeAsync(() => gateway.KeepAlives > 0, "the lease is renewed");
        await locks.DisposeAsync();
        gateway.KeepAlives.ShouldBe(1);
        handles.ShouldAllBe(each => !each.IsHeld && each.Lost.IsCancellationRequested);
        await CountShouldBeAsync("", 0);
    }

    [Fact]
    public async Task An_attempt_whose_answer_is_lost_leaves_no_orphaned_key()
    {
        var gateway = new UnreliableGateway(_cluster["n1"]);
        await using var locks = new QuorumLocks(new(gateway), s_longLease);
        await using var busy = await locks.AcquireAsync("busy").InTime();
        gateway.NextTransaction = async send =>
        {
            await send();
            throw new QuorumException(QuorumError.OutcomeUnknown, "the answer was lost");
        };
        await using var held = await locks.AcquireAsync("a").InTime();
        (await CountAsync("a/")).ShouldBe(1);
    }

    [Fact]
    public async Task An_attempt_that_takes_effect_late_leaves_no_orphaned_key()
    {
        var (time, gateway) = (new ManualTime(), new UnreliableGateway(_cluster["n1"]));
        await using var locks = new QuorumLocks(new(gateway), s_longLease with { Time = time });
        await using var others = new QuorumLocks(_cluster["n2"].Store);
        await using var busy = await locks.AcquireAsync("busy").InTime();
        Func<Task<CommandResult>>? sendLate = null;
        gateway.NextTransaction = send =>
        {
            sendLate = send;
            throw new QuorumException(QuorumError.OutcomeUnknown, "the request is on its way");
        };
        await using (await locks.AcquireAsync("a").InTime())
        {
            // The scan for orphaned keys runs immediately and then periodically.
            var pause = s_longLease.TimeToLive / 3;
            await Eventually.ShouldBeAsync(() => time.Waiting.Contains(pause), "the first scan has completed");
            await sendLate!().InTime();
            (await CountAsync("a/")).ShouldBe(2);
            time.Advance(pause);
        }

        await using var held = await others.AcquireAsync("a").InTime();
        busy.IsHeld.ShouldBeTrue();
    }

    [Fact]
    public async Task A_waiter_that_gives_up_leaves_the_queue()
    {
        await using var locks = new QuorumLocks(_cluster["n1"].Store, s_longLease);
        var held = await locks.AcquireAsync("a").InTime();
        using var stop = new CancellationTokenSource();
        var waiting = locks.AcquireAsync("a", stop.Token);
        await CandidatesShouldBeAsync(2);

        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => waiting.InTime());
        (await locks.TryAcquireAsync("a", TimeSpan.FromMilliseconds(1)).InTime()).ShouldBeNull();
        await held.ReleaseAsync().InTime();
        await using var next = await locks.AcquireAsync("a").InTime();
    }

    [Fact]
    public async Task A_waiter_can_use_the_maximum_timeout()
    {
        await using var locks = new QuorumLocks(_cluster["n1"].Store, s_longLease);
        var held = await locks.AcquireAsync("a").InTime();
        var waiting = locks.TryAcquireAsync("a", TimeSpan.MaxValue);
        await CandidatesShouldBeAsync(2);
        await held.ReleaseAsync().InTime();
        await using var next = (await waiting.InTime()).ShouldNotBeNull();
    }

    /// <summary>If the waiter counted as the holder, a request for a free Akka.Coordination lease would be refused.</summary>
    [Fact]
    public async Task A_waiter_that_has_not_noticed_the_release_does_not_count_as_the_holder()
    {
        await using var mine = new QuorumLocks(new(new UnreliableGateway(_cluster["n1"]) { AreWatchesSilent = true }), s_longLease);
        await using var others = new QuorumLocks(_cluster["n2"].Store, s_longLease);
        var held = await others.AcquireAsync("a").InTime();
        using var stop = new CancellationTokenSource();
        var waiting = mine.AcquireAsync("a", stop.Token);
        await CandidatesShouldBeAsync(2);
        (await mine.FindHolderAsync("a", default).InTime()).ShouldNotBeNull();

        await held.ReleaseAsync().InTime();
        (await mine.FindHolderAsync("a", default).InTime()).ShouldBeNull();
        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => waiting.InTime());

        await using var own = await mine.AcquireAsync("b").InTime();
        (await mine.FindHolderAsync("b", default).InTime()).ShouldNotBeNull();
    }

    [Fact]
    public async Task The_next_lock_after_a_lost_lease_gets_a_new_lease()
    {
        await using var locks = new QuorumLocks(_cluster["n1"].Store, s_longLease);
        await using var first = await locks.AcquireAsync("a").InTime();
        await _leader.Leases.RevokeAsync((await _leader.Leases.ListAsync().InTime()).Single()).InTime();
        await using var next = await locks.AcquireAsync("a").InTime();
        (first.IsHeld, first.Lost.IsCancellationRequested, next.IsHeld).ShouldBe((false, true, true));
    }

    [Fact]
    public async Task The_value_of_a_lock_key_identifies_the_holder()
    {
        await using var locks = new QuorumLocks(_cluster["n1"].Store, new() { Holder = "worker 3" });
        await using var held = await locks.AcquireAsync("a").InTime();

        var keys = await _cluster["n1"].Store.RangeAsync(StoreRange.StartingWith("a/")).InTime();

        keys.Entries.ShouldHaveSingleItem().Value.ToString().ShouldBe("worker 3");
        new QuorumLockOptions().Holder.ShouldBe($"{Environment.MachineName}, process {Environment.ProcessId}");
    }

    [Fact]
    public async Task Invalid_use_produces_clear_errors()
    {
        var locks = new QuorumLocks(_cluster["n1"].Store);
        var held = await locks.AcquireAsync(new('x', QuorumLocks.MaxNameBytes)).InTime();
        await held.ReleaseAsync().InTime();
        (await Should.ThrowAsync<InvalidOperationException>(() => held.ReleaseAsync())).Message.ShouldContain("already released");
        await held.DisposeAsync();

        var tooLong = await Should.ThrowAsync<ArgumentException>(() => locks.AcquireAsync(new('x', QuorumLocks.MaxNameBytes + 1)));
        tooLong.Message.ShouldStartWith(
            "A lock name can have at most 1024 bytes in UTF-8, but this one has 1025: xxx");
        await Should.ThrowAsync<ArgumentException>(() => locks.AcquireAsync(""));
        await Should.ThrowAsync<ArgumentOutOfRangeException>(() => locks.TryAcquireAsync("a", TimeSpan.FromSeconds(-2)));
        Should.Throw<ArgumentOutOfRangeException>(() => new QuorumLockOptions { TimeToLive = TimeSpan.FromSeconds(1) });
        Should.Throw<ArgumentException>(() => new QuorumLockOptions { Holder = new('x', 257) });
        await locks.DisposeAsync();
        await locks.DisposeAsync();
        await Should.ThrowAsync<ObjectDisposedException>(() => locks.AcquireAsync("a"));
    }

    /// <summary>Waits until the given number of clients hold or wait for lock "a".</summary>
    private Task CandidatesShouldBeAsync(int count) => CountShouldBeAsync("a/", count);

    private Task CountShouldBeAsync(string prefix, int count) =>
        Eventually.ShouldBeAsync(async () => await CountAsync(prefix) == count, $"{count} keys start with '{prefix}'");

    private async Task<long> CountAsync(string prefix) =>
        (await _cluster["n1"].Store.RangeAsync(StoreRange.StartingWith(prefix), limit: 1).InTime()).Count;

    /// <summary>Advances by one millisecond after the first reading, and then stops.</summary>
    private sealed class OneMillisecondClock : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Interlocked.Exchange(ref _now, 1);
    }
}
