using System.Runtime;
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

    // The large object heap counts for only a quarter, because large arrays such as cache blocks take little time to collect.
    private const int LargeArrayDiscount = 4;

    /// <summary>The index of the large object heap among the GC's generations.</summary>
    private const int LargeObjectHeap = 3;

    // A heap of up to this size may be mostly garbage, so a background collection checks whether it is small enough to compact.
    private const long MaxExaminedHeapBytes = 256 << 20;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);

    private readonly Timer _timer;
    private long _allocatedBytes;
    private bool _wasIdle;
    private bool _isCompacted;

    public IdleMemory() => _timer = new(_ => Check(), null, s_period, s_period);

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var allocatedBytes = GC.GetTotalAllocatedBytes();
        var isIdle = allocatedBytes - _allocatedBytes < MaxIdleAllocationBytes;
        if (isIdle) Shrink();
        else _isCompacted = false;
        _allocatedBytes = allocatedBytes;
        _wasIdle = isIdle;
    }

    private void Shrink()
    {
        var heapBytes = GC.GetTotalMemory(forceFullCollection: false);
        var large = GC.GetGCMemoryInfo().GenerationInfo[LargeObjectHeap];
        var largeBytes = large.SizeAfterBytes - large.FragmentationAfterBytes;
        if (heapBytes - largeBytes + (largeBytes / LargeArrayDiscount) < MaxCompactedHeapBytes)
        {
            // Run a full collection when the node becomes idle. After that, gen 0 collections are enough for heartbeat garbage.
            if (_isCompacted) GC.Collect(0);
            else GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _isCompacted = true;
            TrimNativeHeap();
        }
        else if (!_wasIdle && heapBytes < MaxExaminedHeapBytes && GCSettings.LatencyMode != GCLatencyMode.Batch)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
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
