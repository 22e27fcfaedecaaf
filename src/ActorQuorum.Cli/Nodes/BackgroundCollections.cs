using System.Runtime;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Prevents blocking gen 2 garbage collections of a large heap, because such a pause can exceed the Raft election timeout.
/// </summary>
/// <remarks>
/// The workstation GC ends its background thread after 20 idle seconds, and the next gen 2 collection blocks if a new thread does not start
/// in time (dotnet/runtime#13238). To prevent that pause, a node under load triggers a background collection before that thread ends.
/// </remarks>
internal sealed class BackgroundCollections(TimeSpan electionTimeout)
{
    /// <summary>
    /// The heap size that counts as large, per second of election timeout. A blocking collection takes about one second per GiB, and must
    /// not take more than a third of the timeout.
    /// </summary>
    private const double LargeBytesPerSecond = (1 << 30) / 3.0;

    /// <summary>Heartbeats alone allocate less than this between two checks.</summary>
    private const long MaxIdleBytes = 2 << 20;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_longestGap = TimeSpan.FromSeconds(16);

    /// <summary>The extra collections stop when the node has been idle for this long, because they cost CPU time.</summary>
    private static readonly TimeSpan s_longestIdleTime = TimeSpan.FromMinutes(2);

    private (long Number, TimeSpan SeenAt) _collection;
    private (long AllocatedBytes, TimeSpan BusyAt) _load;

    /// <summary>
    /// Starts the periodic check. Returns null if concurrent GC is disabled, or with the server GC, which keeps its threads.
    /// </summary>
    public static IDisposable? Start(TimeSpan electionTimeout)
    {
        if (GCSettings.LatencyMode == GCLatencyMode.Batch) return null;

        // Otherwise, a fragmented heap is compacted with a blocking collection, even if memory is plentiful.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        if (GCSettings.IsServerGC) return null;
        var collections = new BackgroundCollections(electionTimeout);
        var startedAt = TimeProvider.System.GetTimestamp();
        return new Timer(_ => collections.Check(TimeProvider.System.GetElapsedTime(startedAt)), null, s_period, s_period);
    }

    /// <summary>
    /// Whether to trigger a collection: the heap is large, the GC's background thread is about to end, and the node was busy recently.
    /// </summary>
    /// <param name="now">The time since the start.</param>
    /// <param name="heapBytes">The size of the heap.</param>
    /// <param name="allocatedBytes">All allocations since the start.</param>
    /// <param name="lastCollection">The number of the last background collection that has ended.</param>
    public bool IsDue(TimeSpan now, long heapBytes, long allocatedBytes, long lastCollection)
    {
        if (lastCollection != _collection.Number) _collection = (lastCollection, now);
        _load = (allocatedBytes, allocatedBytes - _load.AllocatedBytes > MaxIdleBytes ? now : _load.BusyAt);
        return heapBytes > electionTimeout.TotalSeconds * LargeBytesPerSecond
            && now - _collection.SeenAt >= s_longestGap && now - _load.BusyAt < s_longestIdleTime;
    }

    private void Check(TimeSpan now)
    {
        var lastCollection = GC.GetGCMemoryInfo(GCKind.Background).Index;
        if (IsDue(now, GC.GetTotalMemory(forceFullCollection: false), GC.GetTotalAllocatedBytes(), lastCollection))
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }
}
