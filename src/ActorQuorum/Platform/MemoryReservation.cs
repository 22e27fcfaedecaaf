namespace ActorQuorum.Platform;

/// <summary>
/// Owns bytes that were reserved from a <see cref="MemoryBudget"/>, and releases them when disposed. Any thread can dispose it, and only
/// the first call has an effect.
/// </summary>
internal sealed class MemoryReservation(MemoryBudget budget, long sizeBytes) : IDisposable
{
    private long _sizeBytes = sizeBytes;

    public MemoryBudget Budget => budget;

    /// <summary>The reserved size, or zero once it has been released.</summary>
    public long SizeBytes => Interlocked.Read(ref _sizeBytes);

    public void Dispose() => budget.Return(Interlocked.Exchange(ref _sizeBytes, 0));
}
