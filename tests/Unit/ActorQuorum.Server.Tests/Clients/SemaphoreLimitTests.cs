using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>The users of one name disagree about its count, or about its kind.</summary>
public sealed class SemaphoreLimitTests : IAsyncLifetime
{
    private ServedNode Served { get; set; } = null!;

    private QuorumLocks Locks { get; set; } = null!;

    public async Task InitializeAsync()
    {
        Served = await ServedNode.StartAsync();
        Locks = new(Served.Connect().Store, new() { TimeToLive = TimeSpan.FromHours(1) });
    }

    public async Task DisposeAsync()
    {
        await Locks.DisposeAsync();
        await Served.DisposeAsync();
    }

    [Theory]
    [InlineData(2, 5)]
    [InlineData(5, 2)]
    [InlineData(2, int.MaxValue)]
    public async Task The_lower_count_applies(int earlier, int later)
    {
        await Locks.AcquireSemaphoreAsync("name", earlier).InTime();
        await Locks.AcquireSemaphoreAsync("name", later).InTime();

        await ShouldBeFullAsync(later);
    }

    [Fact]
    public async Task A_raised_count_applies_once_the_last_user_of_the_lower_one_has_left()
    {
        var old = await Locks.AcquireSemaphoreAsync("name", 2).InTime();
        await Locks.AcquireSemaphoreAsync("name", 4).InTime();
        var waiters = Enumerable.Range(0, 3).Select(_ => Locks.AcquireSemaphoreAsync("name", 4)).ToList();
        await Eventually.ShouldBeAsync(async () => (await Served.Store.RangeAsync(StoreRange.All)).Count == 5, "all have joined");
        await ShouldBeFullAsync(4);
        waiters.ShouldAllBe(waiter => !waiter.IsCompleted);

        await old.DisposeAsync();

        await Task.WhenAll(waiters).InTime();
        await ShouldBeFullAsync(4);
    }

    [Theory]
    [InlineData("writer")]
    [InlineData("reader")]
    [InlineData("etcdctl")]
    public async Task A_semaphore_waits_for_a_lock_of_its_name(string holder)
    {
        if (holder == "writer") await Locks.AcquireAsync("name").InTime();
        else if (holder == "reader") await Locks.AcquireReadAsync("name").InTime();
        else await AddCandidateAsync(ending: "");

        await ShouldBeFullAsync(3);
    }

    [Fact]
    public async Task A_holder_of_version_0_11_takes_one_place()
    {
        await AddCandidateAsync(ending: "-1f");

        (await Locks.TryAcquireSemaphoreAsync("name", 2)).ShouldNotBeNull();

        await ShouldBeFullAsync(2);
        var keys = (await Served.Store.RangeAsync(StoreRange.StartingWith("name/"))).Entries;
        foreach (var entry in keys) entry.Key.ToString().ShouldMatch("^name/[0-9a-f]{1,16}-[1-9a-f][0-9a-f]{0,15}$");
    }

    private async Task AddCandidateAsync(string ending)
    {
        await Locks.AcquireAsync("other").InTime();
        var lease = (await Served.Store.RangeAsync(StoreRange.StartingWith("other/"))).Entries.Single().Lease;
        await Served.Store.PutAsync($"name/{lease:x}{ending}", "", lease);
    }

    /// <summary>A caller that may wait takes another path than one that may not.</summary>
    private async Task ShouldBeFullAsync(int maxCount)
    {
        (await Locks.TryAcquireSemaphoreAsync("name", maxCount)).ShouldBeNull();
        (await Locks.TryAcquireSemaphoreAsync("name", maxCount, TimeSpan.FromMilliseconds(1))).ShouldBeNull();
    }
}
