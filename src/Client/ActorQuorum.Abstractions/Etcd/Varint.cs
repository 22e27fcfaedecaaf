using System.Numerics;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Etcd;

/// <summary>
/// Encodes and decodes protobuf varints: seven bits in each byte, least significant first, with the high bit set in all bytes but the last.
/// </summary>
internal static class Varint
{
    public const int MaxBytes = 10;

    private const int ContinuationBit = 0x80;

    /// <summary>
    /// Returns the encoded size: the number of significant bits divided by 7 and rounded up, computed without a division.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int GetSize(ulong value) => ((BitOperations.Log2(value | 1) * 9) + 73) >> 6;

    public static bool IsLast(byte part) => part < ContinuationBit;

    /// <summary>Writes a number at a position, and returns the position after it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> bytes, int position, ulong value)
    {
        for (; value >= ContinuationBit; value >>= 7) bytes[position++] = (byte)(value | ContinuationBit);
        bytes[position] = (byte)value;
        return position + 1;
    }

    /// <summary>Reads a number, and advances the position. Returns false if the number is truncated or too long.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(ReadOnlySpan<byte> bytes, ref int position, out ulong value)
    {
        var at = position;
        var number = 0UL;
        for (var shift = 0; shift < 7 * MaxBytes && (uint)at < (uint)bytes.Length; shift += 7)
        {
            var next = bytes[at++];
            number |= (ulong)(next & (ContinuationBit - 1)) << shift;
            if (!IsLast(next)) continue;
            position = at;
            value = number;
            return true;
        }

        position = at;
        value = 0;
        return false;
    }

    /// <summary>Like <see cref="TryRead"/>, for bytes that are known to be valid.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Read(ReadOnlySpan<byte> bytes, ref int position)
    {
        if (!TryRead(bytes, ref position, out var value)) ThrowInvalid();
        return value;
    }

    private static void ThrowInvalid() => throw new InvalidDataException("A number is cut off, or too long.");
}
