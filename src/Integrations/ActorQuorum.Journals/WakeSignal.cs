using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals;

/// <summary>Wakes the live queries of a projection. A query takes the <see cref="Token"/> before it reads, so it misses none.</summary>
#pragma warning disable CA1001 // A source without a timer holds nothing to dispose.
internal sealed class WakeSignal
#pragma warning restore CA1001
{
    private CancellationTokenSource _source = new();

    /// <summary>A token that the next signal cancels.</summary>
    public CancellationToken Token => Volatile.Read(ref _source).Token;

    public Task SetAsync() => Interlocked.Exchange(ref _source, new()).SignalAsync();
}
