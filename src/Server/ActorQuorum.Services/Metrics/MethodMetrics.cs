using Grpc.Core;

namespace ActorQuorum.Server.Metrics;

/// <summary>
/// Thread-safe counters of the calls started and the bytes transferred for one method over one API (gRPC or JSON), which
/// <see cref="ServerInstruments"/> publishes.
/// </summary>
internal sealed class MethodMetrics(IMethod method)
{
    private long _started;
    private long _receivedBytes;
    private long _sentBytes;

    public IMethod Method => method;

    public long Started => Interlocked.Read(ref _started);

    public long ReceivedBytes => Interlocked.Read(ref _receivedBytes);

    public long SentBytes => Interlocked.Read(ref _sentBytes);

    /// <summary>Counts a call, and returns true if it is the method's first.</summary>
    public bool RecordStart() => Interlocked.Increment(ref _started) == 1;

    public void RecordReceived(int sizeBytes) => Interlocked.Add(ref _receivedBytes, sizeBytes);

    public void RecordSent(int sizeBytes) => Interlocked.Add(ref _sentBytes, sizeBytes);
}
