using System.Buffers.Binary;
using System.Text;

namespace ActorQuorum.Core;

/// <summary>
/// Reads little-endian fields from untrusted data. Reading past the end returns zeros and sets <see cref="IsValid"/> to false.
/// </summary>
internal ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    /// <summary>Whether all fields so far were complete and valid.</summary>
    public bool IsValid { get; private set; } = true;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    /// <summary>Whether all fields were valid and no bytes remain.</summary>
    public readonly bool IsDone => IsValid && _rest.IsEmpty;

    public void Invalidate() => IsValid = false;

    public byte ReadByte() => ReadBytes(1) is { IsEmpty: false } field ? field[0] : (byte)0;

    public ushort ReadUInt16() => ReadBytes(2) is { IsEmpty: false } field ? BinaryPrimitives.ReadUInt16LittleEndian(field) : (ushort)0;

    public ulong ReadUInt64() => ReadBytes(8) is { IsEmpty: false } field ? BinaryPrimitives.ReadUInt64LittleEndian(field) : 0;

    public long ReadNonNegative()
    {
        var value = (long)ReadUInt64();
        if (value >= 0) return value;
        Invalidate();
        return 0;
    }

    /// <summary>Reads a duration in milliseconds. Values over one year are invalid.</summary>
    public TimeSpan ReadMilliseconds()
    {
        var value = ReadNonNegative();
        if (value <= (long)TimeSpan.FromDays(365).TotalMilliseconds) return TimeSpan.FromMilliseconds(value);
        Invalidate();
        return TimeSpan.Zero;
    }

    /// <summary>Reads a length-prefixed UTF-8 string of at most <paramref name="maxBytes"/> bytes.</summary>
    public string ReadString(int maxBytes)
    {
        var length = ReadUInt16();
        if (length <= maxBytes) return Encoding.UTF8.GetString(ReadBytes(length));
        Invalidate();
        return "";
    }

    /// <summary>Returns the next bytes, or an empty span if too few remain.</summary>
    public ReadOnlySpan<byte> ReadBytes(int length)
    {
        if (!IsValid || _rest.Length < length)
        {
            Invalidate();
            return [];
        }

        var field = _rest[..length];
        _rest = _rest[length..];
        return field;
    }
}
