using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Tables;

/// <summary>
/// The Bloom filter for the keys of one leaf block in a <see cref="Table"/>. It is stored in the parent block, so that a lookup of an
/// absent key can usually skip reading the leaf. The false positive rate is about 1%.
/// </summary>
internal static class KeyFilter
{
    private const int BitsPerKey = 10;
    private const int Probes = 6;

    public static uint Hash(ReadOnlySpan<byte> key) => Crc32C.Append(0, key);

    public static byte[] Build(List<uint> hashes)
    {
        var bits = new byte[((hashes.Count * BitsPerKey) + 7) / 8];
        foreach (var hash in hashes)
        {
            ulong state = hash;
            for (var probe = 0; probe < Probes; probe++)
            {
                var bit = NextBit(ref state, bits.Length);
                bits[bit / 8] |= (byte)(1 << (bit % 8));
            }
        }

        return bits;
    }

    /// <summary>Returns false if the key is definitely absent. An empty filter matches every key.</summary>
    public static bool MayContain(ReadOnlySpan<byte> bits, ReadOnlySpan<byte> key)
    {
        if (bits.IsEmpty) return true;
        ulong state = Hash(key);
        for (var probe = 0; probe < Probes; probe++)
        {
            var bit = NextBit(ref state, bits.Length);
            if ((bits[bit / 8] & (1 << (bit % 8))) == 0) return false;
        }

        return true;
    }

    /// <summary>
    /// Derives the next probe's bit position from the state by Fibonacci hashing, and scales it to the size of the filter.
    /// </summary>
    private static int NextBit(ref ulong state, int filterBytes)
    {
        state = (state + 1) * 0x9E37_79B9_7F4A_7C15;
        return (int)(((state >> 32) * 8 * (ulong)filterBytes) >> 32);
    }
}
