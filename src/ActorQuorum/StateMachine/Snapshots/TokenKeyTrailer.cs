using System.Security.Cryptography;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// The last bytes of the state in a snapshot, which hold the key that signs login tokens. They have a fixed size and position, so that
/// <see cref="RedactedSnapshot"/> can replace them without decoding the state. Zeros mean that there is no key.
/// </summary>
internal static class TokenKeyTrailer
{
    public const int SizeBytes = SHA256.HashSizeInBytes;

    public static bool IsPresent(int level) => level >= FeatureLevel.PrivateTokenKey;

    public static void Write(ISnapshotSink sink, ReadOnlySpan<byte> key)
    {
        Span<byte> trailer = stackalloc byte[SizeBytes];
        key.CopyTo(trailer);
        sink.Write(trailer);
    }

    public static byte[] Read(ISnapshotSource source)
    {
        var key = new byte[SizeBytes];
        source.Read(key);
        return key.AsSpan().ContainsAnyExcept((byte)0) ? key : [];
    }
}
