using System.Runtime.CompilerServices;
using ActorQuorum.DistributedLock;
using ActorQuorum.Locks;
using Medallion.Threading;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class StrictLockTests
{
    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue)]
    public async Task A_bad_timeout_throws_before_there_is_a_task(int seconds)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var locks = new QuorumLocks(node.Store);
        var provider = new QuorumDistributedLockProvider(locks) { IsStrict = true };
        var timeout = TimeSpan.FromSeconds(seconds);

        Should.Throw<ArgumentOutOfRangeException>(() => { _ = provider.AcquireLockAsync("a", timeout).AsTask(); });
        Should.Throw<ArgumentOutOfRangeException>(() => { _ = provider.TryAcquireSemaphoreAsync("b", 2, timeout).AsTask(); });
        Should.Throw<ArgumentOutOfRangeException>(() => provider.AcquireReadLock("c", timeout));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_strict_handle_refuses_its_token_after_the_disposal(bool isStrict)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var locks = new QuorumLocks(node.Store);
        var handle = await new QuorumDistributedLockProvider(locks) { IsStrict = isStrict }.AcquireLockAsync("a");

        await handle.DisposeAsync();

        (Record.Exception(() => handle.HandleLostToken) is ObjectDisposedException).ShouldBe(isStrict);
    }

    [Fact]
    public async Task Only_a_strict_handle_releases_its_lock_when_it_is_collected()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var locks = new QuorumLocks(node.Store);
        Abandon(new(locks), "kept");
        Abandon(new(locks) { IsStrict = true }, "released");

        await Eventually.ShouldBeAsync(
            async () =>
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return await locks.TryAcquireAsync("released") is not null;
            },
            "the lock is free");

        (await locks.TryAcquireAsync("kept")).ShouldBeNull();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Abandon(QuorumDistributedLockProvider provider, string name) => provider.CreateLock(name).Acquire();
}
