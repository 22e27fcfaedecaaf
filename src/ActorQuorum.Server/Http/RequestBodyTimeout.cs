using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>Times out a request whose body arrives too slowly, because it holds memory that other requests need.</summary>
internal sealed class RequestBodyTimeout : IDisposable
{
    private readonly CancellationTokenSource _timeout;
    private readonly CancellationTokenSource _cancellation;
    private long _nextBytes = SlowClientGuard.ChunkBytes;

    public RequestBodyTimeout(TimeProvider time, CancellationToken cancellationToken)
    {
        _timeout = new(SlowClientGuard.Timeout, time);
        _cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _timeout.Token);
    }

    public static Status Refusal { get; } = new(
        StatusCode.Cancelled,
        $"actorquorum: the request arrived too slowly: "
        + $"less than {SlowClientGuard.ChunkBytes >> 10} KiB in {SlowClientGuard.Timeout.TotalSeconds} s");

    public CancellationToken Token => _cancellation.Token;

    public bool HasExpired => _timeout.IsCancellationRequested;

    /// <summary>Restarts the timeout each time another full chunk has arrived.</summary>
    public void ReportProgress(long totalBytes)
    {
        if (totalBytes < _nextBytes) return;
        _nextBytes = totalBytes + SlowClientGuard.ChunkBytes;
        _timeout.CancelAfter(SlowClientGuard.Timeout);
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        _timeout.Dispose();
    }
}
