using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>A large command that is left out of its encoded message. All followers are sent its bytes from the entry's own array.</summary>
/// <param name="Position">Where the bytes belong among those that were written.</param>
/// <param name="Bytes">The command, which never changes.</param>
internal readonly record struct SharedPayload(int Position, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>A smaller payload is copied, because that costs less than a system call of its own.</summary>
    public const int MinBytes = 64 << 10;

    /// <summary>Writes a field. If there is a list, a large payload is added to it instead, and only its length is written.</summary>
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
