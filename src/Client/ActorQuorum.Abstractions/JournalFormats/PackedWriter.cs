using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// Writes the compact binary format of the Akka.Persistence journal's values and commands: a format byte, followed by untagged fields such
/// as varints and length-prefixed bytes. <see cref="PackedReader"/> reads it.
/// </summary>
internal sealed class PackedWriter
{
    public const byte Format = 1;

    private readonly ArrayBufferWriter<byte> _buffer;

    public PackedWriter(int capacity = 32)
    {
        _buffer = new(capacity);
        _buffer.Write([Format]);
    }

    /// <summary>A value without fields.</summary>
    public static ByteString Empty { get; } = ByteString.CopyFrom(Format);

    public ReadOnlySpan<byte> Written => _buffer.WrittenSpan;

    public PackedWriter Number(long number)
    {
        _buffer.Advance(Varint.Write(_buffer.GetSpan(Varint.MaxBytes), 0, (ulong)number));
        return this;
    }

    /// <summary>Writes eight big-endian bytes, so that the store can compare the values bytewise.</summary>
    public PackedWriter FixedNumber(long number)
    {
        BinaryPrimitives.WriteInt64BigEndian(_buffer.GetSpan(sizeof(long)), number);
        _buffer.Advance(sizeof(long));
        return this;
    }

    /// <summary>Writes the fingerprint of an event's writer as four big-endian bytes.</summary>
    public PackedWriter Fingerprint(int fingerprint)
    {
        BinaryPrimitives.WriteInt32BigEndian(_buffer.GetSpan(sizeof(int)), fingerprint);
        _buffer.Advance(sizeof(int));
        return this;
    }

    public PackedWriter Bytes(ReadOnlySpan<byte> bytes)
    {
        Number(bytes.Length);
        _buffer.Write(bytes);
        return this;
    }

    public PackedWriter Text(string text)
    {
        if (!Ascii.IsValid(text)) return Bytes(PackedText.Encode(text));
        Number(text.Length);
        _buffer.Advance(Encoding.ASCII.GetBytes(text, _buffer.GetSpan(text.Length)));
        return this;
    }

    /// <summary>Begins another value in the same buffer.</summary>
    public PackedWriter Reset()
    {
        _buffer.ResetWrittenCount();
        _buffer.Write([Format]);
        return this;
    }

    public ByteString ToValue() => UnsafeByteOperations.UnsafeWrap(_buffer.WrittenMemory);
}
