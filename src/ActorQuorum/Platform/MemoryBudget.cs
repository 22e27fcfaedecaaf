using System.Runtime;

namespace ActorQuorum.Platform;

/// <summary>
/// Limits the memory held by client requests and by responses that are being built or sent. Part of the budget is reserved for
/// small allocations, so that clients that read large responses slowly cannot starve the others.
/// </summary>
internal sealed class MemoryBudget(long limitBytes, MemoryBudget? parent = null)
{
    /// <summary>Answers up to this size are not counted, because the limit on concurrent calls already caps their total size.</summary>
    public const int SmallBytes = 16 << 10;

    /// <summary>The overhead of a call, excluding its request and its answer.</summary>
    public const int CallBytes = 8 << 10;

    private const int ReservedShare = 4;
    private const int ShareOfProcess = 4;

    // Arrays of this size or larger go on the large object heap. Garbage there can grow to several times the size of the live data
    // before it is collected.
    private const int LargeObjectBytes = 85_000;
    private const int ShareOfOldAnswers = 4;

    private static readonly MemoryBudget s_process = Create(long.MaxValue);

    private long _takenBytes;
    private long _allocatedBytes;
    private int _collections;

    /// <summary>A budget with no practical limit, for nodes without clients.</summary>
    public static MemoryBudget Unlimited { get; } = new(long.MaxValue / 2);

    public long LimitBytes => limitBytes;

    public long TakenBytes => Interlocked.Read(ref _takenBytes);

    /// <summary>
    /// A view of this budget for partial results that are later copied into the final answer. Each part is charged twice its size, to
    /// leave room for the copy.
    /// </summary>
    public MemoryBudget ForParts => field ??= new(limitBytes, this) { IsForParts = true };

    private bool IsForParts { get; init; }

    /// <summary>The budget of a node: <c>limits.client-memory</c>, but at most a quarter of the memory that this process can use.</summary>
    public static MemoryBudget Create(long clientMemoryBytes) =>
        new(Math.Min(clientMemoryBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ShareOfProcess));

    /// <summary>
    /// Counts a request or a peer message as garbage, which could otherwise grow as large as the key index. A message is copied about
    /// four times. Only two copies are counted, to keep collections rare: each one scans the whole index.
    /// </summary>
    public static void RecordMessage(int sizeBytes) => s_process.RecordArrays(sizeBytes, count: 2);

    public bool TryTake(long sizeBytes)
    {
        var limit = sizeBytes > SmallBytes ? limitBytes - (limitBytes / ReservedShare) : limitBytes;
        var taken = TakenBytes;
        while (taken + sizeBytes <= limit)
        {
            var seen = Interlocked.CompareExchange(ref _takenBytes, taken + sizeBytes, taken);
            if (seen == taken)
            {
                if (parent is null || parent.TryTake(sizeBytes)) return true;
                Interlocked.Add(ref _takenBytes, -sizeBytes);
                return false;
            }

            taken = seen;
        }

        return false;
    }

    public void Return(long sizeBytes)
    {
        Interlocked.Add(ref _takenBytes, -sizeBytes);
        parent?.Return(sizeBytes);
    }

    public bool TryTakeAnswer(long sizeBytes) => sizeBytes <= SmallBytes || TryTake(IsForParts ? 2 * sizeBytes : sizeBytes);

    /// <summary>Allocates the array for an answer that is already charged to the budget.</summary>
    /// <exception cref="OutOfMemoryException">The process has no memory left.</exception>
    public byte[] AllocateAnswer(int sizeBytes)
    {
        RecordArrays(sizeBytes, count: 1);
        return GC.AllocateUninitializedArray<byte>(sizeBytes);
    }

    /// <summary>Counts short-lived arrays. Starts a background garbage collection if many large ones have piled up.</summary>
    public void RecordArrays(int sizeBytes, int count)
    {
        parent?.RecordArrays(sizeBytes, count);
        if (parent is not null || sizeBytes < LargeObjectBytes) return;
        var collections = GC.CollectionCount(GC.MaxGeneration);
        if (Interlocked.Exchange(ref _collections, collections) != collections) Interlocked.Exchange(ref _allocatedBytes, 0);
        if (Interlocked.Add(ref _allocatedBytes, (long)sizeBytes * count) <= limitBytes / ShareOfOldAnswers) return;
        Interlocked.Exchange(ref _allocatedBytes, 0);

        // Batch mode has no background collections, so a collection would pause the process.
        if (GCSettings.LatencyMode != GCLatencyMode.Batch) GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }

    public void ReturnAnswer(long sizeBytes)
    {
        if (sizeBytes > SmallBytes) Return(IsForParts ? 2 * sizeBytes : sizeBytes);
    }
}
