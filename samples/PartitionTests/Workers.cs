using ActorQuorum.Locks;

namespace PartitionTests;

/// <summary>The code under test. It adds one item to the stock, under a lock. It knows nothing about the simulator.</summary>
internal static class Workers
{
    private static readonly TimeSpan s_unloading = TimeSpan.FromMilliseconds(300);

    /// <summary>The bug: a paused process loses its lock, and writes an old number when it resumes.</summary>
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
