using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace ActorQuorum.Core;

/// <summary>
/// Writes little-endian fields to a growing buffer, for the binary formats of the Raft core. <see cref="ByteReader"/> reads them.
/// </summary>
internal sealed class ByteWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public void WriteByte(byte value) => _bytes.Write([value]);

    public void WriteUInt16(int value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_bytes.GetSpan(2), checked((ushort)value));
        _bytes.Advance(2);
    }

    public void WriteUInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.GetSpan(8), value);
        _bytes.Advance(8);
    }

    public void WriteNonNegative(long value) => WriteUInt64((ulong)value);

    public void WriteMilliseconds(TimeSpan value) => WriteNonNegative((long)value.TotalMilliseconds);

    public void WriteString(string value)
    {
        WriteUInt16(Encoding.UTF8.GetByteCount(value));
        WriteBytes(Encoding.UTF8.GetBytes(value));
    }

    public void WriteBytes(ReadOnlySpan<byte> value) => _bytes.Write(value);

    public byte[] ToArray() => _bytes.WrittenSpan.ToArray();
}
