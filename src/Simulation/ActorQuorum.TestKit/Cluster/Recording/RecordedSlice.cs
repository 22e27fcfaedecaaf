using System.Buffers;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// One virtual second of a simulation's recording, as JSON: the cluster's state at its start, and the events during it. Each slice has its
/// own state, so the replay page can start at any slice. Events beyond the size limit are dropped.
/// </summary>
internal sealed class RecordedSlice(TimeSpan start, object state)
{
    private const int MaxBytes = 8 << 20;

    private readonly ArrayBufferWriter<byte> _events = new();
    private readonly byte[] _state = RecordedJson.Serialize(state);

    public TimeSpan Start => start;

    public int SizeBytes => _state.Length + _events.WrittenCount;

    public bool IsFull => _events.WrittenCount >= MaxBytes;

    public void Add(object recordedEvent)
    {
        if (IsFull) return;
        if (_events.WrittenCount > 0) _events.Write(","u8);
        _events.Write(RecordedJson.Serialize(recordedEvent));
    }

    public object ToJsonObject() => RecordedJson.PreserveProperties(new
    {
        at = Start.Ticks / TimeSpan.TicksPerMicrosecond,
        state = _state,
        events = (byte[])[.. "["u8, .. _events.WrittenSpan, .. "]"u8],
        isFull = IsFull ? true : (bool?)null,
    });
}
