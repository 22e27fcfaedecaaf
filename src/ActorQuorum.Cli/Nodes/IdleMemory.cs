using System.Runtime.InteropServices;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Returns unused memory to the operating system while the node is idle. The runtime would otherwise keep the memory that it needed
/// during startup and under load. Only <c>aq</c> does this, because a library must not manage the memory of its host.
/// </summary>
internal sealed class IdleMemory : IDisposable
{
    // Heartbeats alone allocate less than this in one period.
    private const long MaxIdleAllocationBytes = 4 << 20;

    // Compacting pauses the process. With a larger heap, the pause could cause an election.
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
            // After one full collection, cheap ones keep the garbage of heartbeats from filling the heap again.
            if (_wasIdle) GC.Collect(0);
            else GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            TrimNativeHeap();
        }

        (_allocatedBytes, _wasIdle) = (allocatedBytes, isIdle);
    }

    /// <summary>glibc keeps the memory that the JIT compiler has freed. Other C libraries do not have this function.</summary>
    private static unsafe void TrimNativeHeap()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }
}
