using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace ActorQuorum.Platform.Files;

/// <summary>Computes CRC-32C (Castagnoli) checksums.</summary>
internal static class Crc32C
{
    /// <summary>
    /// The CPU pipelines three CRC instructions in the time of one, so long input is processed as three interleaved stripes of this many
    /// 64-bit words, whose checksums are then combined.
    /// </summary>
    private const int StripeWords = 512;

    /// <summary>Updates the running checksum <paramref name="crc"/> with more bytes. Pass 0 to start a new checksum.</summary>
    // Recovery checks the whole log before tiered compilation would optimize this method.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        crc = ~crc;

        // Use the intrinsic directly, because under Native AOT, BitOperations would check for CPU support again for each word.
        if (Sse42.X64.IsSupported)
        {
            crc = AppendWords(crc, MemoryMarshal.Cast<byte, ulong>(bytes));
            bytes = bytes[^(bytes.Length % sizeof(ulong))..];
        }

        while (bytes.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        foreach (byte value in bytes)
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        return ~crc;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint AppendWords(ulong crc, ReadOnlySpan<ulong> words)
    {
        for (; words.Length >= 3 * StripeWords; words = words[(3 * StripeWords)..])
        {
            var second = 0UL;
            var third = 0UL;
            for (var at = 0; at < StripeWords; at++)
            {
                crc = Sse42.X64.Crc32(crc, words[at]);
                second = Sse42.X64.Crc32(second, words[at + StripeWords]);
                third = Sse42.X64.Crc32(third, words[at + (2 * StripeWords)]);
            }

            crc = Zeros.Append(Zeros.Append((uint)crc) ^ (uint)second) ^ third;
        }

        foreach (var word in words) crc = Sse42.X64.Crc32(crc, word);
        return (uint)crc;
    }

    /// <summary>
    /// Advances a checksum over one stripe of zero bytes, in order to combine stripes. The operation is linear, so one lookup table for
    /// each byte of the checksum is enough.
    /// </summary>
    private static class Zeros
    {
        private static readonly uint[] s_tables = CreateTables();

        public static uint Append(uint crc) =>
            s_tables[(byte)crc] ^ s_tables[256 + (byte)(crc >> 8)] ^ s_tables[512 + (byte)(crc >> 16)] ^ s_tables[768 + (crc >> 24)];

        private static uint[] CreateTables()
        {
            var tables = new uint[sizeof(uint) * 256];
            for (var at = 0; at < tables.Length; at++)
            {
                tables[at] = (uint)(at % 256) << (at / 256 * 8);
                for (var word = 0; word < StripeWords; word++) tables[at] = BitOperations.Crc32C(tables[at], 0UL);
            }

            return tables;
        }
    }
}
