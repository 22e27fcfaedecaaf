using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>Times out a request whose body arrives too slowly, because it holds memory that other requests need.</summary>
internal sealed class RequestBodyTimeout : IDisposable
{
    private readonly CancellationTokenSource _timeout = new();
    private readonly ClientTimeout _timer;
    private readonly CancellationTokenSource _cancellation;
    private readonly TimeProvider _time;
    private StalledClientTracker.Wait? _wait;
    private long _nextBytes = SlowClientGuard.ChunkBytes;

    public RequestBodyTimeout(TimeProvider time, CancellationToken cancellationToken)
    {
        _time = time;
        _timer = new(time, SlowClientGuard.Timeout, Expire);
        _cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _timeout.Token);
    }

    public static Status Rejection { get; } = new(
        StatusCode.Cancelled,
        $"actorquorum: the request arrived too slowly: "
        + $"less than {SlowClientGuard.ChunkBytes >> 10} KiB in {SlowClientGuard.Timeout.TotalSeconds} s");

    /// <summary>The error for a stalled request whose reserved memory was reclaimed for other clients.</summary>
    public static Status Reclaimed { get; } =
        new(StatusCode.Cancelled, "actorquorum: the request arrived too slowly, and other clients needed its memory");

    public CancellationToken Token => _cancellation.Token;

    public bool HasExpired => _timeout.IsCancellationRequested;

    /// <summary>
    /// Allows the budget to reclaim the body's memory if the sender stalls, in which case this timeout expires immediately.
    /// </summary>
    public void AllowReclaim(MemoryReservation? memory)
    {
        if (memory is null || memory == _wait?.Memory) return;
        _wait?.Dispose();
        _wait = memory.Budget.StalledClients.Begin(memory, _time);
        _wait.Reclaimed.ContinueWith(_ => Expire(), TaskScheduler.Default);
    }

    /// <summary>Restarts the timeout each time another full chunk has arrived.</summary>
    public void ReportProgress(long totalBytes)
    {
        if (totalBytes < _nextBytes) return;
        _nextBytes = totalBytes + SlowClientGuard.ChunkBytes;
        _timer.Restart();
        _wait?.ReportProgress();
    }

    public void Dispose()
    {
        _wait?.Dispose();
        _timer.Dispose();
        _cancellation.Dispose();
        _timeout.Dispose();
    }

    private void Expire()
    {
        try
        {
            _timeout.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The body has just been read completely. The reader will notice that its reservation was reclaimed.
        }
    }
}
