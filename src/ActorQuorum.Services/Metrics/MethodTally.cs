using Grpc.Core;

namespace ActorQuorum.Server.Metrics;

/// <summary>Counts the started calls of one method over one API, and the bytes of their messages. This class is thread-safe.</summary>
internal sealed class MethodTally(IMethod method)
{
    private long _started;
    private long _receivedBytes;
    private long _sentBytes;

    public IMethod Method => method;

    public long Started => Interlocked.Read(ref _started);

    public long ReceivedBytes => Interlocked.Read(ref _receivedBytes);

    public long SentBytes => Interlocked.Read(ref _sentBytes);

    /// <summary>Returns true for the first call.</summary>
    public bool RecordStart() => Interlocked.Increment(ref _started) == 1;

    public void RecordReceived(int sizeBytes) => Interlocked.Add(ref _receivedBytes, sizeBytes);

    public void RecordSent(int sizeBytes) => Interlocked.Add(ref _sentBytes, sizeBytes);
}
