using ActorQuorum.Client;
using ActorQuorum.Locks;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class HostedLocksTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_host_logs_the_loss_of_a_lock_but_not_its_release(bool isEmbedded, bool isInjected)
    {
        await using var served = await ServedNode.StartAsync();
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(isEmbedded ? Replica.Embedded : served.Connection, _ => { }, log);
        var store = isEmbedded ? app.Get<QuorumNode>().Store : app.Get<QuorumClient>().Store;
        await using var locks = isInjected ? app.Get<QuorumLocks>() : new(store);
        await (await locks.AcquireAsync("released").InTime()).DisposeAsync();
        await locks.AcquireAsync("job").InTime();

        await store.DeleteAsync(StoreRange.StartingWith("job/")).InTime();

        await Eventually.ShouldBeAsync(() => log.Has("The lock job was lost: its key was deleted"), "the loss is logged");
        log.Warnings.Where(line => line.Contains("was lost")).ShouldHaveSingleItem();
        await app.StopAsync().InTime();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_options_of_AddQuorumLocks_apply_in_either_order(bool isClientFirst)
    {
        var services = new ServiceCollection();
        if (isClientFirst) services.AddQuorumClient(Loopback.FreeAddress());
        services.AddQuorumLocks(options: new() { TimeToLive = TimeSpan.FromMinutes(1) });
        if (!isClientFirst) services.AddQuorumClient(Loopback.FreeAddress());
        await using var provider = services.BuildServiceProvider();

        provider.GetRequiredService<QuorumLocks>().TimeToLive.ShouldBe(TimeSpan.FromMinutes(1));
    }
}
