using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;

namespace ActorQuorum.ClientSimulation.Wire;

/// <summary>An encoded message. A service can announce more bytes than it encodes, and write the rest to the body itself.</summary>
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

/// <summary>Writes each message to the body of a response, after its length.</summary>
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

/// <summary>The body of a response. It passes on each message that is complete and flushed.</summary>
internal sealed class FrameSplitter(Action<byte[]> deliver) : MemoryStream
{
    private byte[] _rest = [];

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _rest = [.. _rest, .. buffer.Span];
        while (_rest.Length >= sizeof(int))
        {
            var end = sizeof(int) + BitConverter.ToInt32(_rest);
            if (_rest.Length < end) break;
            deliver(_rest[sizeof(int)..end]);
            _rest = _rest[end..];
        }

        return default;
    }
}
