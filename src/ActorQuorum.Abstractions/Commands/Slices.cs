using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorQuorum.Commands;

/// <summary>Divides the persistence ids among clusters. Stored data depends on this function, so it never changes.</summary>
internal static class Slices
{
    public const int Count = 1 << Bits;

    private const int Bits = 10;

    /// <summary>Returns the first ten bits of the SHA-256 hash of the encoded text. A hashed name is that hash already.</summary>
    public static int Of(KeyName id)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        if (id.IsHashed) id.Span[1..].CopyTo(hash);
        else SHA256.HashData(id.Span[1..], hash);
        return BinaryPrimitives.ReadUInt16BigEndian(hash) >> (16 - Bits);
    }
}
