using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>
/// A large command that is sent by reference instead of being copied into its encoded message (scatter/gather), so that the send buffers of
/// all followers share the log entry's own array.
/// </summary>
/// <param name="Position">The offset in the encoded bytes at which the payload must be inserted.</param>
/// <param name="Bytes">The command, which never changes.</param>
internal readonly record struct SharedPayload(int Position, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>A smaller payload is copied, because that costs less than a separate system call.</summary>
    public const int MinBytes = 64 << 10;

    /// <summary>
    /// Writes a bytes field. If <paramref name="shared"/> is not null, a large payload is added to it instead, and only its length is
    /// written.
    /// </summary>
    public static void Write(ref WireWriter writer, int field, ReadOnlyMemory<byte> payload, List<SharedPayload>? shared)
    {
        if (shared is null || payload.Length < MinBytes)
        {
            writer.Bytes(field, payload.Span);
            return;
        }

        writer.Length(field, payload.Length);
        shared.Add(new(writer.Position, payload));
    }
}
