using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Platform.Files;

/// <summary>Computes CRC-32C (Castagnoli) checksums.</summary>
internal static class Crc32C
{
    /// <summary>Updates the running checksum <paramref name="crc"/> with more bytes. Pass 0 to start a new checksum.</summary>
    // Recovery checks the whole log before tiered compilation would optimize this method.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        crc = ~crc;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (var value in bytes) crc = BitOperations.Crc32C(crc, value);
        return ~crc;
    }
}
