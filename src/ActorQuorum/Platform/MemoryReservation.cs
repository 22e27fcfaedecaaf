namespace ActorQuorum.Platform;

/// <summary>Owns memory that was taken from a budget. Any thread can return it, and only the first call has an effect.</summary>
internal sealed class MemoryReservation(MemoryBudget budget, long sizeBytes) : IDisposable
{
    private long _sizeBytes = sizeBytes;

    public MemoryBudget Budget => budget;

    /// <summary>Zero once the memory has been returned.</summary>
    public long SizeBytes => Interlocked.Read(ref _sizeBytes);

    public void Dispose() => budget.Return(Interlocked.Exchange(ref _sizeBytes, 0));
}
