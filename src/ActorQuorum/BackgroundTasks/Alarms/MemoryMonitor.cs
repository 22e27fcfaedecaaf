using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// A background task that reports this node's memory usage to the process-wide <see cref="HeapBudget"/>, which all nodes in the process
/// share. It also adjusts the node's share of the default storage quota, and reports a problem to the operator while memory stays nearly
/// full.
/// </summary>
internal sealed class MemoryMonitor(
    BackgroundTaskContext context, NodeOptions options, StoreLimits storeLimits, Func<long> getDeferredBytes, ValueStore? valueStore,
    MemoryBudget memory, ProblemRegistry problems, ActorLifetime lifetime) : IBackgroundTask
{
    /// <summary>
    /// How long a change of condition must last before the problem is raised or cleared, because short bursts are normal.
    /// </summary>
    public static readonly TimeSpan DebounceTime = TimeSpan.FromSeconds(5);

    private const string MoreMemory = "give the process more memory (its container's limit, or DOTNET_GCHeapHardLimit)";

    private TimeSpan? _changePendingSince;
    private bool _isRaised;

    /// <summary>
    /// When the node terminates, even by a failure, its usage is removed from the heap budget and the reservations in
    /// <paramref name="pending"/> are released.
    /// </summary>
    public void ReleaseOnTermination(MemoryBudget pending)
    {
        if (memory.Heap is not { } heap) return;
        lifetime.Completion.ContinueWith(
            _ =>
            {
                heap.Remove(this);
                pending.ReturnAll();
            },
            TaskScheduler.Default);
    }

    public void Tick()
    {
        valueStore?.Cache.FitTo(context.State.StoreBytes);
        if (memory.Heap is not { } heap) return;

        // Add up the long-lived memory, in this order: the state, the value cache, maintenance buffers, the newest log entries, the cache
        // of rows read from SSTables, and the key trees that readers have built on demand.
        var heldBytes = context.State.MemoryBytes
            + (valueStore is null ? 0 : valueStore.Cache.UsedBytes + valueStore.MaintenanceMemoryBytes)
            + Math.Min(context.Replica.LogSizeBytes, options.LogMemoryBytes) + context.State.View.Index.Older.RowCache.MaxBytes
            + getDeferredBytes();
        var (nodes, othersBytes) = heap.Report(this, heldBytes);

        // If the node has failed on another thread during this tick, the report above has added it to the heap budget again, so remove it.
        if (lifetime.HasEnded) heap.Remove(this);
        if (options.Log.QuotaBytes is null)
            storeLimits.QuotaBytes = GetQuotaShare(options.Log.GetQuotaBytes(options.Storage), nodes, othersBytes);
        UpdateDebouncedProblem(FindProblem(heap));
    }

    /// <summary>
    /// Returns one node's share of the default quota, which applies to the whole process: whatever the other nodes do not use, but at least
    /// half of an equal share.
    /// </summary>
    public static long GetQuotaShare(long quotaBytes, int nodes, long othersBytes) =>
        Math.Max(quotaBytes - othersBytes, quotaBytes / (2 * nodes));

    /// <summary>The threshold is two thirds, so that the warning comes before large reservations are rejected at three quarters.</summary>
    private static bool IsNearlyFull(MemoryBudget budget) => budget.ReservedBytes >= budget.LimitBytes / 3 * 2;

    private NodeProblem? FindProblem(HeapBudget heap)
    {
        if (heap.UsedBytes >= heap.LimitBytes / 10 * 9)
            return Describe(
                "stores and clients", heap.UsedBytes, heap.LimitBytes, $"Delete keys, lower storage.quota, or {MoreMemory}.");
        if (IsNearlyFull(heap.Connections))
            return Describe(
                "connections", heap.Connections.ReservedBytes, heap.Connections.LimitBytes,
                $"Let clients share connections, or {MoreMemory}.");
        var clients = IsNearlyFull(heap.Clients) ? heap.Clients : memory;
        return IsNearlyFull(clients)
            ? Describe(
                "requests and responses", clients.ReservedBytes, clients.LimitBytes,
                $"Read fewer keys at a time, raise limits.client-memory, or {MoreMemory}.")
            : null;
    }

    private NodeProblem Describe(string users, long usedBytes, long limitBytes, string remedy) => new(
        ProblemKind.MemoryNearlyFull,
        $"The memory of {context.Name} is nearly full: {users} use {usedBytes >> 20} of {limitBytes >> 20} MiB.", remedy);

    private void UpdateDebouncedProblem(NodeProblem? problem)
    {
        _changePendingSince = (problem is not null) == _isRaised ? null : _changePendingSince ?? context.Now;
        if (context.Now - _changePendingSince >= DebounceTime)
        {
            (_isRaised, _changePendingSince) = (!_isRaised, null);
            if (!_isRaised) problems.Clear(ProblemKind.MemoryNearlyFull);
        }

        if (_isRaised && problem is not null) problems.Set(problem);
    }
}
