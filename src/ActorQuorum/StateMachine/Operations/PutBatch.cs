using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Encodes and enumerates a <see cref="CommandKind.PutBatch"/> command, which combines puts that a node received together into one log
/// entry. Each put is stored as a two-byte length and a complete command, including its caller and its sequence number for deduplication.
/// Only plain puts are allowed, which read no value and use no lease.
/// </summary>
internal struct PutBatch(ReadOnlyMemory<byte> request)
{
    /// <summary>Limits how long a batch takes, because applying it cannot be interrupted.</summary>
    public const int MaxPuts = 256;

    /// <summary>Limits the whole command, so that every component treats a batch as a small request.</summary>
    public const int MaxBytes = 15 << 10;

    /// <summary>A larger put gains little from a batch.</summary>
    private const int MaxPutBytes = 2 << 10;

    private const int LengthBytes = sizeof(ushort);

    private static readonly ReadOnlyMemory<byte> s_prefix = Command.Encode(CommandKind.PutBatch, [], Caller.Process);

    private ReadOnlyMemory<byte> _rest = request;

    /// <summary>The current put command. It is empty if the batch is truncated.</summary>
    public ReadOnlyMemory<byte> Current { get; private set; }

    public static bool Is(ReadOnlySpan<byte> command) => command is [_, (byte)CommandKind.PutBatch, ..];

    /// <summary>Returns the number of puts in a batch, or 1 for any other command.</summary>
    public static int CountIn(ReadOnlyMemory<byte> command) =>
        Is(command.Span) && Command.TryDecode(command, out _, out var request) ? new PutBatch(request).Count() : 1;

    /// <summary>
    /// Whether a command can be batched. Puts of Akka.Persistence journal keys cannot, because the leader checks each of them against the
    /// journal's quota before it accepts the command.
    /// </summary>
    public static bool CanContain(ReadOnlyMemory<byte> command) =>
        command.Length <= MaxPutBytes && TryRead(command, out var put) && !CompactionWatermark.IsJournal(put.Fields.Key.Span);

    /// <summary>
    /// Decodes a plain put. Returns false for any other command, and for a put that has an idempotency key or a lease, or needs the key's
    /// previous version.
    /// </summary>
    public static bool TryRead(ReadOnlyMemory<byte> command, out BatchedPut put)
    {
        put = default;
        if (command.Span is not [_, (byte)CommandKind.Put, ..]) return false;
        var envelope = WriteEnvelope.Open(command, out _);
        if (!envelope.Key.IsEmpty || !Command.TryDecode(command, out _, out var request, out var caller)) return false;
        if (PutFields.Read(request, out var fields) is not null) return false;
        put = new(envelope.Number, caller, request, fields);
        return fields is { Lease: 0, WantsPrevious: false, NeedsPrevious: false };
    }

    /// <summary>Returns what a put adds to the size of a batch.</summary>
    public static int Measure(ReadOnlyMemory<byte> put) => LengthBytes + put.Length;

    /// <summary>Encodes a batch, preceded by <paramref name="headroomBytes"/> unused bytes that the caller can fill.</summary>
    public static byte[] Encode<T>(ReadOnlySpan<T> puts, Func<T, ReadOnlyMemory<byte>> getCommand, int headroomBytes = 0)
    {
        var sizeBytes = headroomBytes + Command.PrefixBytes;
        foreach (var put in puts) sizeBytes += Measure(getCommand(put));
        var batch = new byte[sizeBytes];
        s_prefix.Span.CopyTo(batch.AsSpan(headroomBytes));
        var rest = batch.AsSpan(headroomBytes + Command.PrefixBytes);
        foreach (var put in puts)
        {
            var command = getCommand(put);
            BinaryPrimitives.WriteUInt16LittleEndian(rest, checked((ushort)command.Length));
            command.Span.CopyTo(rest[LengthBytes..]);
            rest = rest[Measure(command)..];
        }

        return batch;
    }

    public readonly int Count()
    {
        var count = 0;
        foreach (var _ in this) count++;
        return count;
    }

    public readonly PutBatch GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_rest.IsEmpty) return false;
        var isWhole = BinaryPrimitives.TryReadUInt16LittleEndian(_rest.Span, out var length) && length <= _rest.Length - LengthBytes;
        Current = isWhole ? _rest.Slice(LengthBytes, length) : default;
        _rest = isWhole ? _rest[(LengthBytes + length)..] : default;
        return true;
    }
}

/// <summary>
/// One decoded put of a batch. <paramref name="Number"/> is its position in the client's write session, or null if it has none.
/// </summary>
internal readonly record struct BatchedPut(WriteNumber? Number, Caller Caller, ReadOnlyMemory<byte> Request, PutFields Fields);
