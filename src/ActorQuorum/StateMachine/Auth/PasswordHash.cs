using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// Hashes passwords with PBKDF2 and a random salt. A hash has this format:
/// <code>
/// byte 0      format: 1, PBKDF2 with HMAC-SHA-512
/// byte 1…4    iterations, little endian
/// byte 5…20   salt
/// byte 21…52  hash
/// </code>
/// A user from a snapshot of etcd has a <see cref="BcryptHash"/> instead, until the password changes.
/// </summary>
internal static class PasswordHash
{
    /// <summary>The iteration count that OWASP recommends for SHA-512. One hash takes 100 to 200 ms.</summary>
    public const int Iterations = 210_000;

    private const byte Format = 1;
    private const int SaltOffset = 5;
    private const int SaltBytes = 16;
    private const int HashOffset = SaltOffset + SaltBytes;
    private const int HashBytes = 32;

    // Used for users without a hash, so that the response time does not reveal whether a user has a password.
    private static readonly byte[] s_dummyHash = CreateHeader(Iterations);

    public static byte[] Create(string password, int iterations = Iterations)
    {
        var hash = CreateHeader(iterations);
        RandomNumberGenerator.Fill(hash.AsSpan(SaltOffset, SaltBytes));
        Derive(password, hash, hash.AsSpan(HashOffset));
        return hash;
    }

    /// <summary>
    /// Returns the hash to store for a new password. If the password is unchanged, the current hash is reused, because a different hash
    /// would end the user's open watches.
    /// </summary>
    public static byte[] Change(string password, ReadOnlySpan<byte> current) =>
        current is [Format, ..] && Matches(password, current) ? current.ToArray() : Create(password);

    /// <summary>Verifies a password. An empty hash never matches, but takes just as long to check.</summary>
    public static bool Matches(string password, ReadOnlySpan<byte> hash)
    {
        // ReadCost returns null unless this is a bcrypt hash, and the comparison is then false.
        if (BcryptHash.ReadCost(hash) <= BcryptHash.MaxCost) return BcryptHash.Matches(password, hash);
        var isWellFormed = hash.Length == HashOffset + HashBytes && hash[0] == Format;
        var expected = isWellFormed ? hash : s_dummyHash;
        Span<byte> derived = stackalloc byte[HashBytes];
        Derive(password, expected, derived);
        return CryptographicOperations.FixedTimeEquals(derived, expected[HashOffset..]) & isWellFormed;
    }

    private static byte[] CreateHeader(int iterations)
    {
        var header = new byte[HashOffset + HashBytes];
        header[0] = Format;
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(1), iterations);
        return header;
    }

    private static void Derive(string password, ReadOnlySpan<byte> hash, Span<byte> derived) => Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(password),
        hash.Slice(SaltOffset, SaltBytes),
        derived,
        BinaryPrimitives.ReadInt32LittleEndian(hash[1..]),
        HashAlgorithmName.SHA512);
}
