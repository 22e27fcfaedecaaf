namespace ActorQuorum.Remoting.Messages;

/// <summary>Counts the traffic with one member. Sizes exclude Akka.Remote's envelope and TLS. This class is thread-safe.</summary>
internal sealed class PeerTraffic
{
    private long _sentBytes;
    private long _receivedBytes;
    private long _sendFailures;
    private long _laneMessages;
    private long _endpointMessages;

    public long SentBytes => Interlocked.Read(ref _sentBytes);

    public long ReceivedBytes => Interlocked.Read(ref _receivedBytes);

    /// <summary>The number of messages that were sent without a connection to the member, or were too large.</summary>
    public long SendFailures => Interlocked.Read(ref _sendFailures);

    /// <summary>The number of messages that used the fast path (see <c>PeerLanes</c>).</summary>
    public long LaneMessages => Interlocked.Read(ref _laneMessages);

    /// <summary>The number of messages that went through Akka.Remote's endpoint actors.</summary>
    public long EndpointMessages => Interlocked.Read(ref _endpointMessages);

    public void RecordPath(bool isOnLane) => Interlocked.Increment(ref isOnLane ? ref _laneMessages : ref _endpointMessages);

    public void RecordSent(int sizeBytes) => Interlocked.Add(ref _sentBytes, sizeBytes);

    public void RecordReceived(int sizeBytes) => Interlocked.Add(ref _receivedBytes, sizeBytes);

    public void RecordSendFailure() => Interlocked.Increment(ref _sendFailures);
}
