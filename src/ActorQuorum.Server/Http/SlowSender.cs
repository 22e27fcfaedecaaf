using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>Times out a request whose body arrives too slowly, because it holds memory that other requests need.</summary>
internal sealed class SlowSender : IDisposable
{
    private readonly CancellationTokenSource _timeout;
    private readonly CancellationTokenSource _ending;
    private long _nextBytes = SlowClients.PieceBytes;

    public SlowSender(TimeProvider time, CancellationToken cancellationToken)
    {
        _timeout = new(SlowClients.Timeout, time);
        _ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _timeout.Token);
    }

    public static Status Refusal { get; } = new(
        StatusCode.Cancelled,
        $"actorquorum: the request arrived too slowly: "
        + $"less than {SlowClients.PieceBytes >> 10} KiB in {SlowClients.Timeout.TotalSeconds} s");

    public CancellationToken Token => _ending.Token;

    public bool IsTooSlow => _timeout.IsCancellationRequested;

    /// <summary>Restarts the timeout each time another full chunk has arrived.</summary>
    public void Received(long totalBytes)
    {
        if (totalBytes < _nextBytes) return;
        _nextBytes = totalBytes + SlowClients.PieceBytes;
        _timeout.CancelAfter(SlowClients.Timeout);
    }

    public void Dispose()
    {
        _ending.Dispose();
        _timeout.Dispose();
    }
}
