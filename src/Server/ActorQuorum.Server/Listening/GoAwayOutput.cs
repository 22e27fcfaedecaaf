using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using ActorQuorum.Server.Buffers;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Wraps the output pipe of an HTTP/2 connection, so that <see cref="GrpcFailover"/> can send a GOAWAY frame that names the last stream
/// processed, after which the client can safely retry all later streams (RFC 9113 §6.8). Kestrel's own GOAWAY always covers every stream
/// that it has received.
/// </summary>
/// <remarks>Kestrel flushes only whole frames, so the frame is inserted just before a flush, or before the first write after one.</remarks>
internal sealed class GoAwayOutput(IDuplexPipe transport) : OutputDecorator(transport.Input, transport.Output)
{
    private const byte GoAwayFrame = 7;

    private readonly Lock _gate = new();
    private int _lastStreamId;
    private volatile bool _isGoingAway;
    private bool _hasSentFrame;
    private bool _isFlushed;

    /// <summary>Returns false if the stream must not be processed, because the GOAWAY frame tells the client that it never was.</summary>
    public bool TryAdmit(int streamId)
    {
        lock (_gate)
        {
            if (!_isGoingAway) _lastStreamId = Math.Max(_lastStreamId, streamId);
            return streamId <= _lastStreamId;
        }
    }

    /// <summary>Stops admitting new streams. The GOAWAY frame is sent with Kestrel's next write.</summary>
    public void GoAway()
    {
        lock (_gate) _isGoingAway = true;
    }

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_isFlushed && _isGoingAway) WriteFrameOnce();
        _isFlushed = false;
        return Inner.GetMemory(sizeHint);
    }

    public override void Advance(int bytes) => Inner.Advance(bytes);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (_isGoingAway) WriteFrameOnce();
        _isFlushed = true;
        return Inner.FlushAsync(cancellationToken);
    }

    private void WriteFrameOnce()
    {
        if (_hasSentFrame) return;
        _hasSentFrame = true;

        // The payload's eight bytes are the stream ID and the code NO_ERROR.
        Span<byte> frame = [0, 0, 8, GoAwayFrame, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(frame[^8..], _lastStreamId);
        Inner.Write(frame);
    }
}
