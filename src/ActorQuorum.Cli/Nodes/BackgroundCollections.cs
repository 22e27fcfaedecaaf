using System.Runtime;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Keeps the full collections of a large heap in the background, because a blocking one can outlast the election timeout. The workstation
/// collector ends its background thread after 20 idle seconds. If the next full collection does not see the new thread in time, it blocks
/// (dotnet/runtime#13238). So a node under load starts a background collection before that thread ends.
/// </summary>
internal sealed class BackgroundCollections(TimeSpan electionTimeout)
{
    /// <summary>A blocking collection takes about a second per GiB. A heap is large if that is a third of the timeout.</summary>
    private const double LargeBytesPerSecond = (1 << 30) / 3.0;

    /// <summary>Heartbeats alone allocate less than this between two checks.</summary>
    private const long MaxIdleBytes = 2 << 20;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_longestGap = TimeSpan.FromSeconds(16);

    /// <summary>An idle node stops after this time, because these collections cost processor time.</summary>
    private static readonly TimeSpan s_longestIdleTime = TimeSpan.FromMinutes(2);

    private (long Number, TimeSpan SeenAt) _collection;
    private (long AllocatedBytes, TimeSpan BusyAt) _load;

    /// <summary>Returns null if the runtime has no background collections, or keeps its threads.</summary>
    public static IDisposable? Start(TimeSpan electionTimeout)
    {
        if (GCSettings.LatencyMode == GCLatencyMode.Batch) return null;

        // Otherwise, a fragmented heap is compacted with a blocking collection, even if memory is plentiful.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        if (GCSettings.IsServerGC) return null;
        var (collections, startedAt) = (new BackgroundCollections(electionTimeout), TimeProvider.System.GetTimestamp());
        return new Timer(_ => collections.Check(TimeProvider.System.GetElapsedTime(startedAt)), null, s_period, s_period);
    }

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
