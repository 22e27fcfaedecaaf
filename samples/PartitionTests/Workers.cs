using ActorQuorum.Locks;

namespace PartitionTests;

/// <summary>The code under test, which adds one item to the stock while it holds a lock. It does not depend on the TestKit.</summary>
internal static class Workers
{
    private static readonly TimeSpan s_unloading = TimeSpan.FromMilliseconds(300);

    /// <summary>Contains a bug: a paused process loses its lock, and overwrites the stock with a stale value when it resumes.</summary>
    public static async Task<bool> DeliverWithoutTokenAsync(QuorumLocks locks, Warehouse warehouse, TimeProvider time)
    {
        await using var held = await locks.AcquireAsync("stock");
        var stock = warehouse.Read();
        await Task.Delay(s_unloading, time);
        return warehouse.TryWrite(stock + 1);
    }

    public static async Task<bool> DeliverAsync(QuorumLocks locks, Warehouse warehouse, TimeProvider time)
    {
        await using var held = await locks.AcquireAsync("stock");
        var stock = warehouse.Read(held.FencingToken);
        await Task.Delay(s_unloading, time);
        return warehouse.TryWrite(stock + 1, held.FencingToken);
    }
}
