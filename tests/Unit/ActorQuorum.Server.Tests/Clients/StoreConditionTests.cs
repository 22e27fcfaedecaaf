using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A transaction with the condition of a lock or a lease commits only while its holder holds it.</summary>
public sealed class StoreConditionTests
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(true, "lock")]
    [InlineData(false, "lock")]
    [InlineData(false, "read")]
    [InlineData(false, "semaphore")]
    public async Task The_condition_of_a_lock_ends_with_that_acquisition(bool isEmbedded, string kind)
    {
        await using var served = await ServedNode.StartAsync();
        var store = await ConnectAsync(served, isEmbedded);
        await using var locks = new QuorumLocks(store, new() { TimeToLive = s_hour });
        var first = await AcquireAsync().InTime();
        (await CommitsAsync(store, first.StillHeld)).ShouldBeTrue();

        await first.DisposeAsync();
        first.Lost.IsCancellationRequested.ShouldBeTrue();
        var second = await AcquireAsync().InTime();

        (await CommitsAsync(store, first.StillHeld)).ShouldBeFalse();
        (await CommitsAsync(store, second.StillHeld)).ShouldBeTrue();

        // A key without its lease has left the lock's queue, although it still exists.
        await served.Store.PutAsync(second.Key.Memory, "").InTime();
        (await CommitsAsync(store, second.StillHeld)).ShouldBeFalse();

        Task<QuorumLock> AcquireAsync() => kind switch
        {
            "read" => locks.AcquireReadAsync("own/lock"),
            "semaphore" => locks.AcquireSemaphoreAsync("own/lock", 2),
            _ => locks.AcquireAsync("own/lock"),
        };
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_condition_of_a_lease_ends_when_its_key_or_the_lease_does(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var store = await ConnectAsync(served, isEmbedded);
        await using var first = await store.Leases.HoldAsync(s_hour).InTime();
        await using var second = await store.Leases.HoldAsync(s_hour).InTime();
        (await CommitsAsync(store, first.StillHolds("own/claim"))).ShouldBeFalse();
        await store.PutAsync("own/claim", "", first.Id).InTime();
        (await CommitsAsync(store, first.StillHolds("own/claim"))).ShouldBeTrue();

        await first.DisposeAsync();

        first.Lost.IsCancellationRequested.ShouldBeTrue();
        (await store.GetAsync("own/claim").InTime()).ShouldBeNull();
        (await Should.ThrowAsync<QuorumException>(store.PutAsync("own/claim", "", first.Id).InTime())).IsLeaseNotFound.ShouldBeTrue();
        await store.PutAsync("own/claim", "", second.Id).InTime();
        (await CommitsAsync(store, first.StillHolds("own/claim"))).ShouldBeFalse();
        (await CommitsAsync(store, second.StillHolds("own/claim"))).ShouldBeTrue();
    }

    [Fact]
    public async Task A_term_that_the_application_has_created_explains_its_missing_condition()
    {
        await using var served = await ServedNode.StartAsync();
        var term = new LeaderTerm(3);

        (await Should.ThrowAsync<InvalidOperationException>(CommitsAsync(served.Store, term.StillHeld))).Message.ShouldContain("StillHeld");

        (term with { StillHeld = new() }).ShouldBe(term);
        $"{term} {System.Text.Json.JsonSerializer.Serialize(term)}".ShouldBe("""LeaderTerm { Number = 3 } {"Number":3}""");
    }

    internal static async Task<bool> CommitsAsync(QuorumStore store, StoreCondition condition) =>
        (await store.CommitAsync(new StoreTransaction().When(condition).Put("own/data", "")).InTime()).IsCommitted;

    /// <summary>A client may use only the keys under own/.</summary>
    private static async Task<QuorumStore> ConnectAsync(ServedNode served, bool isEmbedded)
    {
        await served.AddAliceAsync("own/");
        return isEmbedded ? served.Store : served.Connect(";User=alice;Password=a").Store;
    }
}
