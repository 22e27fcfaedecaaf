using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Returns unused memory to the operating system while the node is idle. The runtime would otherwise keep the memory that it needed
/// during startup and under load. Only <c>aq</c> does this, because a library must not manage the memory of its host.
/// </summary>
internal sealed class IdleMemory : IDisposable
{
    // The node is idle if it allocates less than this per period. Heartbeats alone stay below this threshold.
    private const long MaxIdleAllocationBytes = 4 << 20;

    // Larger heaps are not compacted, because the GC pause could be long enough to trigger an election.
    private const long MaxCompactedHeapBytes = 32 << 20;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);

    private readonly Timer _timer;
    private long _allocatedBytes;
    private bool _wasIdle;

    public IdleMemory() => _timer = new(_ => Check(), null, s_period, s_period);

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var allocatedBytes = GC.GetTotalAllocatedBytes();
        var isIdle = allocatedBytes - _allocatedBytes < MaxIdleAllocationBytes;
        if (isIdle && GC.GetTotalMemory(forceFullCollection: false) < MaxCompactedHeapBytes)
        {
            // Run a full collection when the node becomes idle. After that, gen 0 collections are enough for heartbeat garbage.
            if (_wasIdle) GC.Collect(0);
            else GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            TrimNativeHeap();
        }

        (_allocatedBytes, _wasIdle) = (allocatedBytes, isIdle);
    }

    /// <summary>
    /// Makes glibc return the memory that the JIT compiler has freed to the operating system. Does nothing with other C libraries,
    /// which have no <c>malloc_trim</c>.
    /// </summary>
    private static unsafe void TrimNativeHeap()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }
}
