using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Locks;

/// <summary>Counts the requests and watches that a contended lock needs, and checks when a shared watch ends.</summary>
[Trait("Kind", "gate")]
public sealed class LockHandoverTests : SimulatedLockTests
{
    [Theory]
    [InlineData("lock")]
    [InlineData("semaphore")]
    [InlineData("read lock")]
    public void Handovers_need_no_read_and_share_one_watch(string kind) => Run(async () =>
    {
        var reads = 0;
        Gateway.BeforeAsync = async (command, _) => reads += command == CommandKind.Range ? 1 : 0;
        for (var round = 0; round < 10; round++)
        {
            var rival = await AddRivalAsync();
            var request = kind switch
            {
                "lock" => Locks.AcquireAsync(Name),
                "semaphore" => Locks.AcquireSemaphoreAsync(Name, maxCount: 2),
                _ => Locks.AcquireReadAsync(Name),
            };
            await PassAsync(0.1);
            request.IsCompleted.ShouldBeFalse();

            await Store.DeleteAsync(rival);
            await (await request).DisposeAsync();
        }

        (reads, Gateway.StartedWatches).ShouldBe((0, 1));
    });

    [Fact]
    public void On_etcd_a_waiter_that_has_lost_its_permission_does_not_get_the_lock() => Run(async () =>
    {
        Gateway.ReauthorizesWatches = false;
        var rival = await AddRivalAsync();
        var request = Locks.AcquireAsync(Name);
        await PassAsync(0.1);

        Fail(CommandKind.Range, QuorumError.Refused);
        await RemoveAsync(rival);

        (await Should.ThrowAsync<QuorumException>(request)).Error.ShouldBe(QuorumError.Refused);
    });

    [Fact]
    public void A_waiter_behind_many_processes_hears_of_no_release_until_it_nears_the_head() => Run(async () =>
    {
        List<string> rivals = [];
        for (var i = 0; i < 3 * QueuePosition.MaxLeasesAhead; i++) rivals.Add(await AddRivalAsync());
        var request = Locks.AcquireAsync(Name);
        await PassAsync(0.1);

        foreach (var rival in rivals[..^(QueuePosition.MaxLeasesAhead + 1)]) await RemoveAsync(rival);
        Gateway.WatchedRevisions.ShouldBe(0);

        foreach (var rival in rivals[^(QueuePosition.MaxLeasesAhead + 1)..^1]) await RemoveAsync(rival);
        request.IsCompleted.ShouldBeFalse();
        Fail(CommandKind.Range, QuorumError.Refused);
        await RemoveAsync(rivals[^1]);
        request.IsCompletedSuccessfully.ShouldBeTrue();
    });

    [Fact]
    public void More_callers_than_one_read_returns_share_one_watch_and_get_the_lock_in_order() => Run(async () =>
    {
        var rival = await AddRivalAsync();
        List<long> tokens = [];
        List<Task> callers = [TakeTurnAsync()];
        await PassAsync(0.1);
        callers.AddRange(Enumerable.Range(0, 2 * QueuePosition.MaxKeys).Select(_ => TakeTurnAsync()));
        await PassAsync(1);
        tokens.ShouldBeEmpty();

        await Store.DeleteAsync(rival);
        await Task.WhenAll(callers);

        tokens.ShouldBeInOrder();
        Gateway.StartedWatches.ShouldBe(1);

        async Task TakeTurnAsync()
        {
            await using var held = await Locks.AcquireAsync(Name);
            tokens.Add(held.FencingToken);
        }
    });

    [Theory, AllCombinations]
    public void A_holder_blocks_a_waiter_that_is_too_far_back_to_read_its_key(bool isReader) => Run(async () =>
    {
        var holder = await AddRivalAsync();
        using var cancel = new CancellationTokenSource();
        for (var i = 0; i < QueuePosition.MaxKeys; i++) _ = Locks.AcquireReadAsync(Name, cancel.Token);
        await PassAsync(1);
        var request = isReader ? Locks.AcquireReadAsync(Name) : Locks.AcquireAsync(Name);
        await PassAsync(0.1);

        cancel.Cancel();
        await PassAsync(1);
        request.IsCompleted.ShouldBeFalse();

        await RemoveAsync(holder);
        request.IsCompletedSuccessfully.ShouldBeTrue();
    });

    [Fact]
    public void A_waiter_does_not_watch_the_data_under_the_locks_name() => Run(async () =>
    {
        await Store.PutAsync($"{Name}/data", "1");
        await AddRivalAsync();
        _ = Locks.AcquireAsync(Name);
        await PassAsync(0.1);

        await Store.PutAsync($"{Name}/data", "2");
        await PassAsync(0.1);

        (Gateway.OpenWatches, Gateway.WatchedRevisions).ShouldBe((2, 0));
    });

    [Fact]
    public void A_waiter_stops_watching_the_queue_when_data_appears_under_the_locks_name() => Run(async () =>
    {
        var rival = await AddRivalAsync();
        var request = Locks.AcquireAsync(Name);
        for (var i = 0; i < 50; i++)
        {
            await PassAsync(0.1);
            await Store.PutAsync($"{Name}/data", $"{i}");
        }

        Gateway.WatchedRevisions.ShouldBeLessThan(10);
        request.IsCompleted.ShouldBeFalse();
        await RemoveAsync(rival);
        request.IsCompletedSuccessfully.ShouldBeTrue();
    });

    [Theory]
    [InlineData("time")]
    [InlineData("releases")]
    [InlineData("disposal")]
    public void An_idle_watch_closes(string cause) => Run(async () =>
    {
        await WaitOnceAsync();
        Gateway.OpenWatches.ShouldBe(1);

        if (cause == "time") await PassAsync(LockQueueWatch.IdleTimeout.TotalSeconds);
        if (cause == "disposal") await Locks.DisposeAsync();
        for (var i = 0; cause == "releases" && i < 4; i++) await Store.DeleteAsync(await AddRivalAsync());
        await PassAsync(0.1);

        Gateway.OpenWatches.ShouldBe(0);
    });

    [Fact]
    public void A_watch_from_before_a_restore_is_not_reused() => Run(async () =>
    {
        using var restored = new CancellationTokenSource();
        Gateway.Epoch = new(Task.CompletedTask, restored.Token);
        await WaitOnceAsync();

        Gateway.Epoch = new(Task.CompletedTask, CancellationToken.None);
        restored.Cancel();
        await WaitOnceAsync();

        Gateway.StartedWatches.ShouldBe(2);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void A_release_that_overtakes_the_response_to_a_join_is_not_missed(int laterReleases) => Run(async () =>
    {
        await WaitOnceAsync();
        var rival = await AddRivalAsync();
        using var cancel = new CancellationTokenSource();
        var other = Locks.AcquireReadAsync(Name, cancel.Token);
        await PassAsync(0.1);
        Gateway.AfterAsync = async (command, stop) =>
        {
            if (command != CommandKind.Txn) return;
            Gateway.AfterAsync = null;

            // A waiter at the end of the queue keeps the shared watch open.
            await AddRivalAsync();
            _ = Locks.AcquireAsync(Name, cancel.Token);
            await RemoveAsync(rival);
            for (var i = 0; i < laterReleases; i++) await RemoveAsync(await AddRivalAsync());
        };

        await using var held = await Locks.AcquireReadAsync(Name);

        other.IsCompletedSuccessfully.ShouldBeTrue();
        cancel.Cancel();
    });

    [Fact]
    public void A_lagging_server_does_not_grant_a_lock_to_a_waiter_whose_lease_has_since_ended() => Run(async () =>
    {
        var rival = await AddRivalAsync();
        Gateway.BeforeWatchAsync = _ => PassAsync(1);
        var call = new LockWaiterCall(new(Gateway), call: null!, new(MemoryBudget.Unlimited, new()), CancellationToken.None);
        var lease = await call.GetLeaseAsync(0, default);
        var joined = await call.JoinAsync(ByteString.CopyFromUtf8(Name), lease, ByteString.Empty, default);
        var request = call.WaitAsync(joined, new(StatusCode.Unknown, "expired"), default);

        await RemoveAsync(rival);
        await Store.Leases.RevokeAsync(lease);

        (await Should.ThrowAsync<RpcException>(request)).Status.Detail.ShouldBe("expired");
    });

    [Theory, AllCombinations]
    public void A_join_whose_response_was_too_large_to_keep_for_a_retry_keeps_its_key(bool waits) => Run(async () =>
    {
        long? joinedAt = null;
        Gateway.AfterAsync = async (command, _) =>
        {
            if (command != CommandKind.Txn || joinedAt is not null) return;
            var queue = await Store.RangeAsync(StoreRange.StartingWith($"{Name}/"), cancellationToken: CancellationToken.None);
            joinedAt = queue.Entries.Single().CreateRevision;
            throw new QuorumException(QuorumError.OutcomeUnknown, $"n1: {EtcdErrors.TookEffect} in an earlier attempt");
        };

        await using var held = waits ? await Locks.AcquireAsync(Name) : await Locks.TryAcquireAsync(Name);

        held.ShouldNotBeNull().FencingToken.ShouldBe(joinedAt!.Value);
    });

    [Fact]
    public void A_server_that_omits_leases_from_keys_only_reads_grants_the_lock_only_after_its_release() => Run(async () =>
    {
        var rival = await AddRivalAsync();
        Gateway.BeforeAsync = async (command, _) => Gateway.ChangeResult = command == CommandKind.Txn ? OmitLeases : null;

        var request = Locks.AcquireAsync(Name);
        await PassAsync(1);

        request.IsCompleted.ShouldBeFalse();
        Gateway.BeforeAsync = async (_, _) => Gateway.ChangeResult = null;
        await Store.DeleteAsync(rival);
        await using var held = await request;

        static CommandResult OmitLeases(CommandResult result)
        {
            var response = TxnResponse.Parser.ParseFrom(result.Payload.Span);
            foreach (var key in response.Responses[^1].ResponseRange.Kvs) key.Lease = 0;
            return result with { Payload = response.ToByteArray() };
        }
    });

    private static Task PassAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Scheduler.Time);

    private async Task WaitOnceAsync()
    {
        var rival = await AddRivalAsync();
        var request = Locks.AcquireAsync(Name);
        await PassAsync(0.1);
        await Store.DeleteAsync(rival);
        await (await request).DisposeAsync();
    }

    /// <summary>Joins the queue as an etcd client in another process would, and returns its key.</summary>
    private async Task<string> AddRivalAsync()
    {
        var lease = await Store.Leases.GrantAsync(TimeSpan.FromMinutes(10));
        await Store.PutAsync($"{Name}/{lease:x}", "", lease);
        return $"{Name}/{lease:x}";
    }

    private async Task RemoveAsync(string key)
    {
        await Store.DeleteAsync(key);
        await PassAsync(0.1);
    }
}
