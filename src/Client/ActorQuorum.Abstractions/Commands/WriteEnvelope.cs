using System.Buffers.Binary;

namespace ActorQuorum.Commands;

/// <summary>
/// The optional headers of a command that let the cluster deduplicate retries: a sequence number in the sender's write session, and an
/// idempotency key chosen by the caller.
/// </summary>
/// <remarks>
/// The layout is the number header, the key header, and then the <see cref="Command"/>. Each header starts with its own format byte and a
/// copy of the command's kind byte.
/// </remarks>
/// <param name="Number">The number in a write session, or null.</param>
/// <param name="Key">The caller's idempotency key, or empty.</param>
internal readonly record struct WriteEnvelope(WriteNumber? Number, ReadOnlyMemory<byte> Key)
{
    public const int MaxKeyBytes = 256;

    /// <summary>The gRPC metadata that holds an idempotency key as ASCII text.</summary>
    public const string KeyHeader = "idempotency-key";

    /// <summary>The gRPC metadata that holds an idempotency key of any bytes.</summary>
    public const string BinaryKeyHeader = "idempotency-key-bin";

    /// <summary>The gRPC metadata that holds a <see cref="WriteNumber"/>.</summary>
    public const string NumberHeader = "actorquorum-write-bin";

    public const int NumberBytes = PrefixBytes + WriteNumber.SizeBytes;

    // The formats 1 to 3 are those of a plain command.
    private const byte NodeNumberFormat = 4;
    private const byte ClientNumberFormat = 5;
    private const byte KeyFormat = 6;
    private const int PrefixBytes = 2;
    private const int KeyPrefixBytes = PrefixBytes + sizeof(ushort);

    public bool IsEmpty => Number is null && Key.IsEmpty;

    public static byte[] AddNumber(ReadOnlySpan<byte> command, in WriteNumber number)
    {
        var wrapped = Headroom.Copy(command, NumberBytes);
        PrependNumber(wrapped.AsMemory(NumberBytes), number);
        return wrapped;
    }

    /// <summary>
    /// Like <see cref="AddNumber"/>, but avoids a copy by writing into the free bytes before the command (see <see cref="Headroom"/>).
    /// </summary>
    public static ReadOnlyMemory<byte> PrependNumber(ReadOnlyMemory<byte> command, in WriteNumber number)
    {
        var wrapped = Headroom.Extend(command, NumberBytes);
        var header = wrapped.Span;
        header[0] = number.IsFromNode ? NodeNumberFormat : ClientNumberFormat;
        header[1] = command.Span[1];
        number.WriteTo(header[PrefixBytes..]);
        return wrapped;
    }

    public static byte[] AddKey(ReadOnlySpan<byte> command, ReadOnlySpan<byte> key)
    {
        var wrapped = Headroom.Copy(command, KeyPrefixBytes + key.Length);
        PrependKey(wrapped.AsMemory(KeyPrefixBytes + key.Length), key);
        return wrapped;
    }

    /// <summary>
    /// Like <see cref="AddKey"/>, but avoids a copy by writing into the free bytes before the command (see <see cref="Headroom"/>).
    /// </summary>
    public static ReadOnlyMemory<byte> PrependKey(ReadOnlyMemory<byte> command, ReadOnlySpan<byte> key)
    {
        var wrapped = Headroom.Extend(command, KeyPrefixBytes + key.Length);
        var header = wrapped.Span;
        header[0] = KeyFormat;
        header[1] = command.Span[1];
        BinaryPrimitives.WriteUInt16LittleEndian(header[PrefixBytes..], (ushort)key.Length);
        key.CopyTo(header[KeyPrefixBytes..]);
        return wrapped;
    }

    /// <summary>
    /// Parses the headers, and returns the wrapped command in <paramref name="inner"/>. A malformed header is left in place, so that
    /// decoding the command fails later.
    /// </summary>
    public static WriteEnvelope Open(ReadOnlyMemory<byte> command, out ReadOnlyMemory<byte> inner)
    {
        inner = command;
        WriteNumber? number = null;
        if (inner.Span is [NodeNumberFormat or ClientNumberFormat, var kind, .. var rest] && WriteNumber.TryRead(rest, out var parsedNumber)
            && IsCommandOf(kind, rest[WriteNumber.SizeBytes..]))
        {
            number = parsedNumber with { IsFromNode = inner.Span[0] == NodeNumberFormat };
            inner = inner[(PrefixBytes + WriteNumber.SizeBytes)..];
        }

        if (inner.Span is not [KeyFormat, var keyedKind, var low, var high, .. var keyAndCommand]) return new(number, default);
        var length = low | (high << 8);
        if (length is 0 or > MaxKeyBytes || length > keyAndCommand.Length || !IsCommandOf(keyedKind, keyAndCommand[length..]))
            return new(number, default);
        var key = inner.Slice(KeyPrefixBytes, length);
        inner = inner[(KeyPrefixBytes + length)..];
        return new(number, key);
    }

    /// <summary>
    /// Returns the sequence number of a command if it is a put or a batch of puts from the given node session, and null otherwise.
    /// </summary>
    public static long? FindPutNumber(ReadOnlySpan<byte> command, long session) =>
        command is [NodeNumberFormat, (byte)CommandKind.Put or (byte)CommandKind.PutBatch, .. var rest]
        && WriteNumber.TryRead(rest, out var write) && write.Session == session
            ? write.Number
            : null;

    private static bool IsCommandOf(byte kind, ReadOnlySpan<byte> command) => command is [_, var inner, ..] && inner == kind;
}
