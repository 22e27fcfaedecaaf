using System.Runtime;

namespace ActorQuorum.Platform;

/// <summary>
/// A thread-safe limit on the memory used for clients, carved out of the process-wide <see cref="HeapBudget"/>. Code reserves bytes before
/// it allocates and releases them afterwards, so that overload rejects requests instead of exhausting the heap. Budgets nest: a reservation
/// also counts against the parent.
/// </summary>
/// <remarks>
/// Large responses may fill three quarters of the limit, and large requests seven eighths. The rest is kept for small requests, such as
/// deletes, locks and health checks.
/// </remarks>
internal sealed class MemoryBudget(long limitBytes, MemoryBudget? parent = null)
{
    /// <summary>Responses up to this size are charged only to their connection, while they wait in its buffers.</summary>
    public const int SmallBytes = 16 << 10;

    /// <summary>The overhead of a call, excluding its request and its response.</summary>
    public const int CallBytes = 8 << 10;

    /// <summary>The overhead of an open stream.</summary>
    public const int StreamBytes = 16 << 10;

    /// <summary>The parts of the limit, in eighths, that small reservations, large requests and large responses may fill.</summary>
    private const int AllEighths = 8;
    private const int RequestEighths = 7;
    private const int ResponseEighths = 6;

    // Arrays of this size or larger go on the large object heap. Garbage there can grow to several times the size of the live data
    // before it is collected.
    private const int LargeObjectBytes = 85_000;
    private const int GarbageLimitDivisor = 4;

    private long _limitBytes = limitBytes;
    private long _reservedBytes;
    private long _allocatedBytes;
    private int _collections;

    /// <summary>A budget with no practical limit, for nodes without clients.</summary>
    public static MemoryBudget Unlimited { get; } = new(long.MaxValue / 2);

    /// <summary>The current limit. It shrinks as the stores of the process grow.</summary>
    public long LimitBytes
    {
        get => Math.Min(Volatile.Read(ref _limitBytes), parent is null ? long.MaxValue : parent.LimitBytes / Divisor);
        set => Volatile.Write(ref _limitBytes, value);
    }

    /// <summary>The most that <see cref="TryReserve(long)"/> can grant, even if nothing else is reserved.</summary>
    public long MaxBytes => LimitBytes / AllEighths * ResponseEighths;

    /// <summary>The most that <see cref="TryReserveRequest"/> can grant.</summary>
    public long MaxRequestBytes => LimitBytes / AllEighths * RequestEighths;

    public long ReservedBytes => Interlocked.Read(ref _reservedBytes);

    /// <summary>The process-wide heap budget, if this is the budget of a real node. Null in the simulator.</summary>
    public HeapBudget? Heap { get; init; }

    /// <summary>The reservations that are waiting for clients, shared by a budget and all its children.</summary>
    public StalledClientTracker StalledClients { get; } = parent?.StalledClients ?? new();

    /// <summary>
    /// A view of this budget for partial results that are later copied into the final response. Each part is charged twice its size, to
    /// leave space for the copy.
    /// </summary>
    public MemoryBudget ForParts => field ??= new(long.MaxValue, this) { IsForParts = true };

    private bool IsForParts { get; init; }

    private int Divisor { get; init; } = 1;

    /// <summary>Returns a budget for the clients of one node in this process.</summary>
    public static MemoryBudget Create(long clientMemoryBytes) => HeapBudget.Process.CreateBudget(clientMemoryBytes);

    /// <summary>
    /// Counts the short-lived copies of a request or a peer message toward the next forced garbage collection (see
    /// <see cref="RecordArrays"/>). Without that, such garbage could grow as large as the in-memory key index. A message is copied up to
    /// four times, but only two copies are counted, because each collection scans the whole index and should be rare.
    /// </summary>
    public static void RecordMessage(int sizeBytes) => HeapBudget.Process.Clients.RecordArrays(sizeBytes, count: 2);

    /// <summary>Returns a child budget whose limit is this one's divided by <paramref name="divisor"/>.</summary>
    public MemoryBudget CreateShare(int divisor) => new(long.MaxValue, this) { Divisor = divisor };

    public bool IsPartOf(MemoryBudget budget) => this == budget || parent?.IsPartOf(budget) == true;

    /// <summary>Reserves memory, and reclaims it from stalled clients if necessary. Returns false if there is not enough.</summary>
    public bool TryReserve(long sizeBytes) => TryReserve(sizeBytes, sizeBytes > SmallBytes ? ResponseEighths : AllEighths, reclaims: true);

    /// <summary>
    /// Reserves memory for a request. Requests may fill more of the limit than responses, so this can succeed even when responses that slow
    /// clients have not read have used up their part.
    /// </summary>
    public bool TryReserveRequest(long sizeBytes) =>
        TryReserve(sizeBytes, sizeBytes > SmallBytes ? RequestEighths : AllEighths, reclaims: true);

    /// <summary>Reserves memory for optional work, without reclaiming any from other clients.</summary>
    public bool TryReserveOptional(long sizeBytes) => TryReserve(sizeBytes, ResponseEighths, reclaims: false);

    public void Return(long sizeBytes)
    {
        Interlocked.Add(ref _reservedBytes, -sizeBytes);
        parent?.Return(sizeBytes);
    }

    /// <summary>Releases everything that was reserved from this budget. Its users must have terminated.</summary>
    public void ReturnAll() => Return(ReservedBytes);

    /// <summary>
    /// Reserves memory for a response, unless it is small enough to be exempt. Release it with <see cref="ReturnResponse"/>.
    /// </summary>
    public bool TryReserveResponse(long sizeBytes) => sizeBytes <= SmallBytes || TryReserve(IsForParts ? 2 * sizeBytes : sizeBytes);

    /// <summary>Allocates the array for a response that is already charged to the budget.</summary>
    /// <exception cref="OutOfMemoryException">The process has no memory left.</exception>
    public byte[] AllocateResponse(int sizeBytes)
    {
        RecordArrays(sizeBytes, count: 1);
        return GC.AllocateUninitializedArray<byte>(sizeBytes);
    }

    /// <summary>
    /// Like <see cref="AllocateResponse"/>, but uses a pooled <see cref="PooledResponseBuffer"/> for a large, complete response.
    /// </summary>
    public Memory<byte> RentResponse(int sizeBytes) =>
        !IsForParts && PooledResponseBuffer.IsPoolable(sizeBytes)
            ? PooledResponseBuffer.Rent(sizeBytes, this)
            : AllocateResponse(sizeBytes);

    /// <summary>Counts short-lived arrays. Starts a background garbage collection if many large ones have piled up.</summary>
    public void RecordArrays(int sizeBytes, int count)
    {
        if (sizeBytes < LargeObjectBytes) return;

        // A child budget passes the count up, until it reaches a node's budget (which has a Heap) or the root.
        if (parent is not null && Heap is null)
        {
            parent.RecordArrays(sizeBytes, count);
            return;
        }

        // Restart the count if a full collection has run since the last call.
        var collections = GC.CollectionCount(GC.MaxGeneration);
        if (Interlocked.Exchange(ref _collections, collections) != collections) Interlocked.Exchange(ref _allocatedBytes, 0);
        if (Interlocked.Add(ref _allocatedBytes, (long)sizeBytes * count) <= LimitBytes / GarbageLimitDivisor) return;
        Interlocked.Exchange(ref _allocatedBytes, 0);

        // Batch mode has no background collections, so a collection would pause the process.
        if (GCSettings.LatencyMode != GCLatencyMode.Batch) GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }

    public void ReturnResponse(long sizeBytes)
    {
        if (sizeBytes > SmallBytes) Return(IsForParts ? 2 * sizeBytes : sizeBytes);
    }

    private bool TryReserve(long sizeBytes, int eighths, bool reclaims)
    {
        var limit = LimitBytes;
        limit -= limit / AllEighths * (AllEighths - eighths);
        while (true)
        {
            var reserved = ReservedBytes;
            if (reserved + sizeBytes > limit)
            {
                if (!reclaims || !StalledClients.TryReclaim(this, reserved + sizeBytes - limit)) return false;
            }
            else if (Interlocked.CompareExchange(ref _reservedBytes, reserved + sizeBytes, reserved) == reserved)
            {
                if (parent is null || parent.TryReserve(sizeBytes, eighths, reclaims)) return true;
                Interlocked.Add(ref _reservedBytes, -sizeBytes);
                return false;
            }
        }
    }
}
