using ActorQuorum.DistributedLock;
using ActorQuorum.Locks;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Tests.Locks;

public sealed class DistributedLockTests : IAsyncLifetime
{
    private InMemoryCluster _cluster = null!;
    private ServiceProvider _services = null!;

    private IDistributedLock Lock => _services.GetRequiredService<IDistributedLockProvider>().CreateLock("a");

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(1);
        _services = new ServiceCollection().AddSingleton<IQuorumNode>(_cluster["n1"]).AddQuorumLocks().BuildServiceProvider();
    }

    public async Task DisposeAsync()
    {
        await _services.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_lock_handle_has_a_HandleLostToken_and_a_fencing_token()
    {
        Lock.Name.ShouldBe("a");
        var handle = (QuorumDistributedLockHandle)await Lock.AcquireAsync().AsTask().InTime();
        (handle.HandleLostToken.CanBeCanceled, handle.HandleLostToken.IsCancellationRequested).ShouldBe((true, false));
        (await Lock.TryAcquireAsync().AsTask().InTime()).ShouldBeNull();
        (await Should.ThrowAsync<TimeoutException>(() => Lock.AcquireAsync(TimeSpan.FromMilliseconds(1)).AsTask().InTime()))
            .Message.ShouldStartWith("The lock a could not be acquired");
        await handle.DisposeAsync();
        await handle.DisposeAsync();
        handle.HandleLostToken.IsCancellationRequested.ShouldBeFalse();
        var next = (QuorumDistributedLockHandle)await Lock.AcquireAsync().AsTask().InTime();
        next.FencingToken.ShouldBeGreaterThan(handle.FencingToken);

        await _services.GetRequiredService<QuorumLocks>().DisposeAsync();
        next.HandleLostToken.IsCancellationRequested.ShouldBeTrue();
    }

    /// <summary>Simulates a UI synchronization context, which runs no continuations while its thread is blocked.</summary>
    [Fact]
    public async Task Synchronous_methods_do_not_deadlock_on_a_blocked_synchronization_context()
    {
        var blocked = Task.Factory.StartNew(
            () =>
            {
                SynchronizationContext.SetSynchronizationContext(new BlockedContext());
                using (Lock.Acquire()) Lock.TryAcquire().ShouldBeNull();
            },
            TaskCreationOptions.LongRunning);
        await blocked.InTime();
        await using var next = await Lock.AcquireAsync().AsTask().InTime();
    }

    [Fact]
    public async Task A_container_that_is_disposed_synchronously_releases_its_locks_too()
    {
        using (var services = new ServiceCollection().AddQuorumLocks(_ => _cluster["n1"].Store).BuildServiceProvider())
            await services.GetRequiredService<QuorumLocks>().AcquireAsync("a").InTime();
        (await Lock.TryAcquireAsync().AsTask().InTime()).ShouldNotBeNull();
    }

    private sealed class BlockedContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
        }
    }
}
