namespace ActorQuorum.Platform;

/// <summary>
/// Divides the managed heap of a process among all its nodes, so that load causes rejected requests instead of an out-of-memory crash. A
/// quarter is left for the runtime, the garbage collector and peer messages. The stores have priority for the rest, because committed data
/// cannot be rejected, and client connections and requests share what remains.
/// </summary>
/// <param name="totalBytes">The memory that the process can use.</param>
internal sealed class HeapBudget(long totalBytes)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<object, long> _heldByNode = [];
    private long _heldBytes;

    /// <summary>The GC derives the size from physical memory and any container or heap limit.</summary>
    public static HeapBudget Process { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    public long TotalBytes => totalBytes;

    public long LimitBytes => totalBytes / 4 * 3;

    public long UsedBytes => Interlocked.Read(ref _heldBytes) + Clients.ReservedBytes + Connections.ReservedBytes;

    /// <summary>The budget for the requests, responses and streams of all nodes.</summary>
    public MemoryBudget Clients { get; } = new(totalBytes / 4);

    /// <summary>The budget for the clients' connections and their buffers.</summary>
    public MemoryBudget Connections { get; } = new(totalBytes / 4);

    /// <summary>
    /// How many bytes of log entries may be in flight to one follower. They stay in the send queue if the follower hangs.
    /// </summary>
    public long AppendWindowBytes => totalBytes / 64;

    /// <summary>How much of the other members' messages may wait for a node's actors.</summary>
    public long ReceiveQueueBytes => totalBytes / 16;

    /// <summary>
    /// How many bytes of a node's large requests may be in flight through the log. Each request is copied about five times.
    /// </summary>
    public long RequestWindowBytes => totalBytes / 32;

    public long LargestRequestBytes => totalBytes / 8;

    /// <summary>The largest response that a leader sends to a follower. Both hold several copies of it at once.</summary>
    public long MaxForwardedResponseBytes => Math.Max(2 << 20, totalBytes / 32);

    /// <summary>How much a connection buffers in each direction.</summary>
    public int SocketBufferBytes => (int)Math.Clamp(totalBytes >> 17, 16 << 10, 64 << 10);

    /// <summary>Clients and connections each keep this much however large the stores are, so that keys can still be deleted.</summary>
    private long MinShareBytes => totalBytes / 16;

    /// <summary>Returns the budget for the clients of one node: <c>limits.client-memory</c>, within what all nodes share.</summary>
    public MemoryBudget CreateBudget(long clientMemoryBytes) => new(clientMemoryBytes, Clients) { Heap = this };

    /// <summary>Records the memory of a node's store, cache and log, and adjusts the budgets to what is left.</summary>
    /// <returns>The number of nodes in the process, and the bytes that the other nodes hold.</returns>
    public (int Nodes, long OthersBytes) Report(object node, long heldBytes)
    {
        lock (_gate)
        {
            Adjust(heldBytes - _heldByNode.GetValueOrDefault(node));
            _heldByNode[node] = heldBytes;
            return (_heldByNode.Count, _heldBytes - heldBytes);
        }
    }

    public void Remove(object node)
    {
        lock (_gate)
            if (_heldByNode.Remove(node, out var heldBytes))
                Adjust(-heldBytes);
    }

    private void Adjust(long addedBytes)
    {
        var freeBytes = LimitBytes - Interlocked.Add(ref _heldBytes, addedBytes);
        SetLimit(Connections, freeBytes / 2);
        SetLimit(Clients, freeBytes - Connections.ReservedBytes);
    }

    /// <summary>
    /// Sets a budget's limit, but does not lower it below current usage plus a margin. Idle streams and connections never release their
    /// memory, so a lower limit would reject all calls, even deletes.
    /// </summary>
    private void SetLimit(MemoryBudget budget, long limitBytes)
    {
        var minBytes = Math.Max(MinShareBytes, Math.Min(budget.LimitBytes, budget.ReservedBytes + (MinShareBytes / 4)));
        budget.LimitBytes = Math.Clamp(limitBytes, minBytes, totalBytes / 4);
    }
}
