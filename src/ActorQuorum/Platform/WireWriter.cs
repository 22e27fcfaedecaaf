using System.Buffers.Binary;
using ActorQuorum.Etcd;

namespace ActorQuorum.Platform;

/// <summary>Writes protobuf fields into a presized buffer. As in proto3, zeros and empty byte fields are omitted.</summary>
internal ref struct WireWriter(Span<byte> buffer)
{
    private readonly Span<byte> _buffer = buffer;

    public int Position { get; private set; }

    /// <summary>The size of a varint field. Assumes a one-byte tag, so the field number must be below 16.</summary>
    public static int NumberFieldSize(ulong value) => value == 0 ? 0 : 1 + Varint.GetSize(value);

    /// <summary>The size of a length-delimited field, even if it is empty. The field number must be below 16.</summary>
    public static long LengthFieldSize(long length) => 1 + Varint.GetSize((ulong)length) + length;

    public void Number(int field, ulong value)
    {
        if (value != 0)
        {
            _buffer[Position++] = (byte)WireReader.MakeTag(field, WireType.Varint);
            Position = Varint.Write(_buffer, Position, value);
        }
    }

    public void Number(int field, long value) => Number(field, unchecked((ulong)value));

    public void Fixed64(int field, ulong value)
    {
        if (value == 0) return;
        _buffer[Position++] = (byte)WireReader.MakeTag(field, WireType.Fixed64);
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer[Position..], value);
        Position += sizeof(ulong);
    }

    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty) value.CopyTo(Reserve(field, value.Length));
    }

    /// <summary>Returns the space of a bytes field, for the caller to fill.</summary>
    public Span<byte> Reserve(int field, int length)
    {
        Length(field, length);
        return Reserve(length);
    }

    /// <summary>Returns the space for fields that the caller encodes.</summary>
    public Span<byte> Reserve(int length)
    {
        Position += length;
        return _buffer.Slice(Position - length, length);
    }

    /// <summary>Starts a message field. Write its <paramref name="length"/> bytes next.</summary>
    public void Length(int field, int length)
    {
        _buffer[Position++] = (byte)WireReader.MakeTag(field, WireType.Length);
        Position = Varint.Write(_buffer, Position, (ulong)length);
    }

    /// <summary>Writes fields that are already encoded.</summary>
    public void Raw(ReadOnlySpan<byte> fields) => fields.CopyTo(Reserve(fields.Length));
}
