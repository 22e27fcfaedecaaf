using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorQuorum.Commands;

/// <summary>
/// Maps each persistence ID to one of 1,024 slices (hash partitions), which are used to shard a journal over several clusters and to divide
/// a query among workers. Stored data depends on this mapping, so it must never change.
/// </summary>
internal static class Slices
{
    public const int Count = 1 << Bits;

    private const int Bits = 10;

    /// <summary>
    /// Returns the first ten bits of the SHA-256 hash of the encoded persistence ID. A hashed <see cref="KeyName"/> already contains that
    /// hash.
    /// </summary>
    public static int Of(KeyName id)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        if (id.IsHashed) id.Span[1..].CopyTo(hash);
        else SHA256.HashData(id.Span[1..], hash);
        return BinaryPrimitives.ReadUInt16BigEndian(hash) >> (16 - Bits);
    }
}
