using System.Buffers.Binary;
using System.Text;

namespace ActorQuorum.Core;

/// <summary>
/// Reads little-endian fields from untrusted data. Reading past the end returns zeros and sets <see cref="IsWhole"/> to false.
/// </summary>
internal ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    /// <summary>Whether all fields so far were complete and valid.</summary>
    public bool IsWhole { get; private set; } = true;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    /// <summary>Whether all fields were valid and no bytes remain.</summary>
    public readonly bool IsDone => IsWhole && _rest.IsEmpty;

    public void Spoil() => IsWhole = false;

    public byte Byte() => Take(1) is { IsEmpty: false } field ? field[0] : (byte)0;

    public ushort UInt16() => Take(2) is { IsEmpty: false } field ? BinaryPrimitives.ReadUInt16LittleEndian(field) : (ushort)0;

    public ulong UInt64() => Take(8) is { IsEmpty: false } field ? BinaryPrimitives.ReadUInt64LittleEndian(field) : 0;

    /// <summary>Reads a non-negative number.</summary>
    public long Natural()
    {
        var value = (long)UInt64();
        if (value >= 0) return value;
        Spoil();
        return 0;
    }

    /// <summary>Reads a duration in milliseconds. Values over one year are invalid.</summary>
    public TimeSpan Milliseconds()
    {
        var value = Natural();
        if (value <= (long)TimeSpan.FromDays(365).TotalMilliseconds) return TimeSpan.FromMilliseconds(value);
        Spoil();
        return TimeSpan.Zero;
    }

    /// <summary>Reads a length-prefixed UTF-8 string of at most <paramref name="sizeBytes"/> bytes.</summary>
    public string Text(int sizeBytes)
    {
        var length = UInt16();
        if (length <= sizeBytes) return Encoding.UTF8.GetString(Take(length));
        Spoil();
        return "";
    }

    /// <summary>Returns the next bytes, or an empty span if too few remain.</summary>
    public ReadOnlySpan<byte> Take(int length)
    {
        if (!IsWhole || _rest.Length < length)
        {
            Spoil();
            return [];
        }

        var field = _rest[..length];
        _rest = _rest[length..];
        return field;
    }
}
