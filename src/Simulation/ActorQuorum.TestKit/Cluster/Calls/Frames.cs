using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// A gRPC message that a simulated call has serialized into memory. <see cref="Length"/> can exceed the size of <see cref="Bytes"/>,
/// because a service may declare a larger payload and write the remainder directly to the response body.
/// </summary>
internal sealed class EncodedMessage : SerializationContext
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private int? _length;

    public int Length => _length ?? _bytes.WrittenCount;

    public ReadOnlySpan<byte> Bytes => _bytes.WrittenSpan;

    public static EncodedMessage Encode<T>(T message, Marshaller<T> marshaller)
    {
        var encoded = new EncodedMessage();
        marshaller.ContextualSerializer(message, encoded);
        return encoded;
    }

    public override void SetPayloadLength(int payloadLength) => _length = payloadLength;

    public override IBufferWriter<byte> GetBufferWriter() => _bytes;

    public override void Complete(byte[] payload) => _bytes.Write(payload);

    public override void Complete()
    {
    }
}

/// <summary>Writes the response messages of a simulated gRPC call to the response body, each with a length prefix.</summary>
internal sealed class FrameWriter<T>(PipeWriter body, Marshaller<T> marshaller) : IServerStreamWriter<T>
{
    public WriteOptions? WriteOptions { get; set; }

    public async Task WriteAsync(T message)
    {
        var encoded = EncodedMessage.Encode(message, marshaller);
        body.Write(BitConverter.GetBytes(encoded.Length));
        body.Write(encoded.Bytes);
        if (WriteOptions?.Flags != WriteFlags.BufferHint) await body.FlushAsync();
    }
}

/// <summary>
/// The response body of a simulated gRPC call. On each flush, it splits the bytes into length-prefixed messages and delivers the complete
/// ones.
/// </summary>
internal sealed class FrameSplitter(Action<byte[]> deliver) : PipeWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private int _deliveredBytes;

    public override void Advance(int bytes) => _bytes.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => _bytes.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _bytes.GetSpan(sizeHint);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        while (_bytes.WrittenCount - _deliveredBytes >= sizeof(int))
        {
            var rest = _bytes.WrittenSpan[_deliveredBytes..];
            var end = sizeof(int) + BitConverter.ToInt32(rest);
            if (rest.Length < end) return default;
            deliver(rest[sizeof(int)..end].ToArray());
            _deliveredBytes += end;
        }

        if (_deliveredBytes < _bytes.WrittenCount) return default;
        _bytes.ResetWrittenCount();
        _deliveredBytes = 0;
        return default;
    }

    public override void CancelPendingFlush()
    {
        // A flush never waits.
    }

    public override void Complete(Exception? exception = null)
    {
        // The call's status ends the response.
    }
}
