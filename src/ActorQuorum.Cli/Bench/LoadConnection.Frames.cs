using System.Buffers.Binary;

namespace ActorQuorum.Cli.Bench;

// The receiving side of the benchmark's HTTP/2 connection: parses the server's frames (RFC 9113), completes requests, acknowledges settings
// and pings, and tracks the flow-control windows.
internal sealed partial class LoadConnection
{
    private const byte Padded = 0x8;
    private const byte Priority = 0x20;

    /// <summary>
    /// Handles all complete frames, and keeps a partial frame for the next read. Once half of the receive window is used, grants those
    /// bytes to the server again.
    /// </summary>
    private void HandleFrames(Workload load)
    {
        var input = _input.AsSpan(0, _inputLength);
        while (input.Length >= FrameHeaderBytes)
        {
            // The header is a 3-byte length, the type, the flags and a 31-bit stream ID (RFC 9113 §4.1).
            var length = BinaryPrimitives.ReadInt32BigEndian(input) >>> 8;
            if (length > FrameLimitBytes) throw new IOException($"a frame of {length} bytes exceeds the limit of {FrameLimitBytes}");
            if (input.Length < FrameHeaderBytes + length) break;
            var stream = BinaryPrimitives.ReadInt32BigEndian(input[5..]) & int.MaxValue;
            HandleFrame((FrameKind)input[3], input[4], stream, input.Slice(FrameHeaderBytes, length), load);
            input = input[(FrameHeaderBytes + length)..];
        }

        input.CopyTo(_input);
        _inputLength = input.Length;
        if (_receivedBytes < MaxWindow / 2) return;
        OpenWindow((int)_receivedBytes);
        _receivedBytes = 0;
    }

    private void HandleFrame(FrameKind kind, byte flags, int stream, ReadOnlySpan<byte> payload, Workload load)
    {
        switch (kind)
        {
            case FrameKind.Data:
                _receivedBytes += payload.Length;
                if (!_callerByStream.TryGetValue(stream, out var callerIndex)) break;
                _callers[callerIndex].ReceivedBytes += payload.Length;

                // A stream that ends without trailers has no gRPC status (-1), and counts as failed.
                if ((flags & EndStream) != 0) CompleteRequest(stream, -1, null, load);
                break;
            case FrameKind.Headers:
                if ((flags & EndHeaders) == 0) throw new IOException("the server splits its header fields, which is not supported");
                if ((flags & EndStream) == 0) break;
                CompleteRequest(stream, GrpcStatusReader.Read(GetHeaderBlock(payload, flags), out var message), message, load);
                break;
            case FrameKind.ResetStream:
                var errorCode = BinaryPrimitives.ReadInt32BigEndian(payload);
                var reason = $"the server reset the stream: HTTP/2 error {errorCode}";
                CompleteRequest(stream, -1, reason, load);
                break;
            case FrameKind.Settings when (flags & Acknowledgement) == 0:
                ApplySettings(payload);
                break;
            case FrameKind.Ping when (flags & Acknowledgement) == 0:
                payload.CopyTo(WriteFrame(FrameKind.Ping, Acknowledgement, 0, payload.Length));
                break;
            case FrameKind.GoAway:
                throw new IOException("the server is closing the connection");
            case FrameKind.WindowUpdate:
                IncreaseWindow(stream, BinaryPrimitives.ReadInt32BigEndian(payload));
                break;
            default:
                break;
        }
    }

    private static ReadOnlySpan<byte> GetHeaderBlock(ReadOnlySpan<byte> payload, byte flags)
    {
        if ((flags & Padded) != 0) payload = payload[1..^payload[0]];
        return (flags & Priority) != 0 ? payload[5..] : payload;
    }

    private void ApplySettings(ReadOnlySpan<byte> settings)
    {
        for (; settings.Length >= 6; settings = settings[6..])
        {
            // Only setting 4, SETTINGS_INITIAL_WINDOW_SIZE, matters to this client.
            if (BinaryPrimitives.ReadUInt16BigEndian(settings) != 4) continue;
            var window = BinaryPrimitives.ReadInt32BigEndian(settings[2..]);
            foreach (var index in _callerByStream.Values) _callers[index].Window += window - _streamWindow;
            _streamWindow = window;
        }

        WriteFrame(FrameKind.Settings, Acknowledgement, 0, 0);
        ResumeBlockedCallers();
    }

    private void IncreaseWindow(int stream, int bytes)
    {
        if (stream == 0) _connectionWindow += bytes;
        else if (_callerByStream.TryGetValue(stream, out var index)) _callers[index].Window += bytes;
        ResumeBlockedCallers();
    }
}
