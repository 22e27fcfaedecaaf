using ActorQuorum.Platform;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// Limits the total memory of all client connections, so that slow or numerous clients cannot exhaust the heap. Each
/// <see cref="ConnectionMemory"/> charges its buffers here, and when the budget runs out, the connection with the most buffered data is
/// closed, preferring stalled ones.
/// </summary>
/// <param name="budget">The memory for all connections.</param>
/// <param name="connectionBytes">The fixed cost of a connection, excluding its streams' buffers.</param>
/// <param name="time">Measures how long a connection has stalled.</param>
internal sealed class ConnectionBudget(MemoryBudget budget, int connectionBytes, TimeProvider time)
{
    private const int ObjectBytes = 8 << 10;

    private readonly Lock _gate = new();
    private readonly HashSet<ConnectionMemory> _connections = [];
    private long _evictedBytes;

    public static ConnectionBudget Process { get; } =
        new(HeapBudget.Process.Connections, ObjectBytes + (2 * HeapBudget.Process.SocketBufferBytes), TimeProvider.System);

    public MemoryBudget Budget => budget;

    public int ConnectionBytes => connectionBytes;

    public TimeProvider Time => time;

    /// <summary>Whether evicted connections, which no longer count against the budget, still occupy more than a quarter as much.</summary>
    public bool HasEvictionBacklog => Volatile.Read(ref _evictedBytes) > budget.LimitBytes / 4;

    /// <summary>
    /// Admits a new connection and returns its memory pool, or null if the budget is exhausted. Dispose the pool when the connection
    /// closes.
    /// </summary>
    /// <param name="abort">Closes the connection when it is evicted, and receives the size of its buffers.</param>
    public ConnectionMemory? TryOpen(Action<long> abort)
    {
        // If the fixed costs alone reach the budget, admit the connection only in place of a stalled one.
        while (IsFull())
            if (!TryEvict(onlyStalled: true))
                return null;
        if (!TryReserve(connectionBytes)) return null;
        var memory = new ConnectionMemory(this, abort);
        lock (_gate) _connections.Add(memory);
        return memory;
    }

    /// <summary>
    /// Reserves memory, closing connections that hold buffers (stalled ones first) until enough is free. Returns false if no such
    /// connection is left.
    /// </summary>
    public bool TryReserve(long sizeBytes)
    {
        while (!budget.TryReserveRequest(sizeBytes))
            if (!TryEvict(onlyStalled: true) && !TryEvict(onlyStalled: false))
                return false;
        return true;
    }

    public void Remove(ConnectionMemory memory, long bufferBytes)
    {
        budget.Return(connectionBytes + bufferBytes);
        lock (_gate) _connections.Remove(memory);
    }

    public void AdjustEvictedBytes(long addedBytes) => Interlocked.Add(ref _evictedBytes, addedBytes);

    private bool IsFull()
    {
        lock (_gate) return (_connections.Count + 1L) * connectionBytes > budget.MaxBytes;
    }

    private bool TryEvict(bool onlyStalled)
    {
        ConnectionMemory? largest;
        lock (_gate)
            largest = _connections.Where(memory => onlyStalled ? memory.IsStalled : memory.ChargedBytes > 0)
                .MaxBy(memory => memory.ChargedBytes);
        largest?.Evict();
        return largest is not null;
    }
}
