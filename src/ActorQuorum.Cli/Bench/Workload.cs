using System.Collections.Concurrent;
using System.Diagnostics;

namespace ActorQuorum.Cli.Bench;

/// <summary>The type of a benchmark request.</summary>
internal enum LoadKind
{
    Put = 0,

    Get = 1,
}

/// <summary>
/// Chooses the type and key of each request that <c>aq bench</c> sends. One instance is shared by all connections, so it must be
/// thread-safe.
/// </summary>
internal abstract class Workload
{
    private volatile bool _isFinished;
    private long _measureFrom = long.MaxValue;

    public bool IsFinished => _isFinished;

    /// <summary>Only requests that start at or after this <see cref="Stopwatch"/> timestamp are measured.</summary>
    public long MeasureFrom => Volatile.Read(ref _measureFrom);

    public void StartMeasuring() => Volatile.Write(ref _measureFrom, Stopwatch.GetTimestamp());

    public void End() => _isFinished = true;

    /// <summary>Returns the next request, or false if there is none now.</summary>
    public abstract bool TryNext(Random random, out LoadKind kind, out int key);

    public virtual void OnRequestCompleted(int key, bool hasSucceeded)
    {
    }
}

/// <summary>An endless workload on random keys, with the given fraction of gets (from 0 to 1).</summary>
internal sealed class RandomLoad(int keys, double readFraction) : Workload
{
    public override bool TryNext(Random random, out LoadKind kind, out int key)
    {
        kind = readFraction > 0 && random.NextDouble() < readFraction ? LoadKind.Get : LoadKind.Put;
        key = random.Next(keys);
        return !IsFinished;
    }
}

/// <summary>Writes every key, and retries each write until it is acknowledged.</summary>
internal sealed class FillLoad(int keys) : Workload
{
    private readonly ConcurrentQueue<int> _retries = new();
    private int _next = -1;
    private int _acknowledged;

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    public override bool TryNext(Random random, out LoadKind kind, out int key)
    {
        kind = LoadKind.Put;
        key = 0;
        if (IsFinished) return false;
        if (_retries.TryDequeue(out key)) return true;
        if (Volatile.Read(ref _next) >= keys) return false;
        key = Interlocked.Increment(ref _next);
        return key < keys;
    }

    public override void OnRequestCompleted(int key, bool hasSucceeded)
    {
        if (!hasSucceeded) _retries.Enqueue(key);
        else if (Interlocked.Increment(ref _acknowledged) == keys) End();
    }
}
