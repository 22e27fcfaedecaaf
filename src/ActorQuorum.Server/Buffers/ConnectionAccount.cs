using ActorQuorum.Platform;

namespace ActorQuorum.Server.Buffers;

/// <summary>Charges client connections to a budget. When it is exhausted, the connection with the most unread data is closed.</summary>
/// <param name="budget">The memory for all connections.</param>
/// <param name="connectionBytes">The cost of a connection without the buffers of its streams.</param>
/// <param name="time">Measures how long a connection has stalled.</param>
internal sealed class ConnectionAccount(MemoryBudget budget, int connectionBytes, TimeProvider time)
{
    private const int ObjectBytes = 8 << 10;

    private readonly Lock _gate = new();
    private readonly HashSet<ConnectionMemory> _connections = [];

    public static ConnectionAccount Process { get; } =
        new(HeapAccount.Process.Connections, ObjectBytes + (2 * HeapAccount.Process.SocketBufferBytes), TimeProvider.System);

    public MemoryBudget Budget => budget;

    public int ConnectionBytes => connectionBytes;

    public TimeProvider Time => time;

    /// <summary>Returns the memory for a new connection, or null if there is none. Dispose it when the connection has ended.</summary>
    /// <param name="abort">Closes the connection.</param>
    public ConnectionMemory? TryOpen(Action<long> abort)
    {
        // Connections alone must leave room for buffers. Below that limit, only buffers can be in the way.
        while (IsFull())
            if (!TryEvict(onlyStalled: true))
                return null;
        if (!TryTake(connectionBytes)) return null;
        var memory = new ConnectionMemory(this, abort);
        lock (_gate) _connections.Add(memory);
        return memory;
    }

    /// <summary>Closes connections that hold buffers until there is room. Stalled ones go first.</summary>
    public bool TryTake(long sizeBytes)
    {
        while (!budget.TryTakeRequest(sizeBytes))
            if (!TryEvict(onlyStalled: true) && !TryEvict(onlyStalled: false))
                return false;
        return true;
    }

    public void Remove(ConnectionMemory memory, long bufferBytes)
    {
        budget.Return(connectionBytes + bufferBytes);
        lock (_gate) _connections.Remove(memory);
    }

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
