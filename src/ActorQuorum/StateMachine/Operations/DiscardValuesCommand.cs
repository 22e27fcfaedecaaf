using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// The <see cref="CommandKind.GiveUpValues"/> command, with which an operator discards values that are corrupt on every member, in order to
/// unblock the cluster.
/// </summary>
/// <remarks>
/// It is encoded as the blocked log index (8 bytes), and then for each value its revision (8 bytes), key length (4 bytes) and key. The
/// command is never wrapped in a <see cref="WriteEnvelope"/>, so its first two bytes identify it.
/// </remarks>
/// <param name="BlockedIndex">
/// The log index of the earlier entry that needs the values. All members reject that entry, and discard the values in its place. Zero if no
/// entry is blocked, or <see cref="WhenNeeded"/>.
/// </param>
/// <param name="Values">The key and revision of each lost value.</param>
internal sealed record DiscardValuesCommand(long BlockedIndex, ImmutableArray<(byte[] Key, long Revision)> Values)
{
    /// <summary>
    /// A value of <see cref="BlockedIndex"/> that stands for any earlier entry which turns out to need one of the values. Only the log of a
    /// new single-member cluster can contain it.
    /// </summary>
    public const long WhenNeeded = -1;

    /// <summary>Deleting this many keys takes about a millisecond.</summary>
    public const int MaxValues = 1000;

    /// <summary>The size limit of one command, chosen so that a leader whose disk is nearly full still accepts it.</summary>
    private const int MaxBytes = 60 << 10;
    private const int ValueHeaderBytes = sizeof(long) + sizeof(int);

    /// <summary>The first byte of a command that a member sends itself, obtained by encoding an empty command.</summary>
    private static readonly byte s_format = Command.AddPrefix(new byte[Command.PrefixBytes], default, Caller.Process).Span[0];

    public static bool Is(ReadOnlySpan<byte> command) =>
        command is [var format, (byte)CommandKind.GiveUpValues, ..] && format == s_format;

    /// <summary>Splits values into commands of a limited size.</summary>
    public static IEnumerable<DiscardValuesCommand> Split(
        long blockedIndex, IEnumerable<(byte[] Key, long Revision)> values, int maxBytes = MaxBytes)
    {
        var (batch, sizeBytes) = (new List<(byte[], long)>(), 0);
        foreach (var value in values)
        {
            sizeBytes += ValueHeaderBytes + value.Key.Length;
            if (batch.Count == MaxValues || (batch.Count > 0 && sizeBytes > Math.Min(maxBytes, MaxBytes)))
            {
                yield return new(blockedIndex, [.. batch]);
                (batch, sizeBytes) = ([], ValueHeaderBytes + value.Key.Length);
            }

            batch.Add(value);
        }

        if (batch.Count > 0) yield return new(blockedIndex, [.. batch]);
    }

    /// <summary>Returns null if the request is malformed.</summary>
    public static DiscardValuesCommand? Read(ReadOnlySpan<byte> request)
    {
        if (!BinaryPrimitives.TryReadInt64LittleEndian(request, out var blockedIndex)) return null;
        var values = ImmutableArray.CreateBuilder<(byte[], long)>();
        for (var rest = request[sizeof(long)..]; !rest.IsEmpty;)
        {
            if (rest.Length < ValueHeaderBytes || values.Count == MaxValues) return null;
            var length = BinaryPrimitives.ReadInt32LittleEndian(rest[sizeof(long)..]);
            if (length < 1 || length > rest.Length - ValueHeaderBytes) return null;
            values.Add((rest.Slice(ValueHeaderBytes, length).ToArray(), BinaryPrimitives.ReadInt64LittleEndian(rest)));
            rest = rest[(ValueHeaderBytes + length)..];
        }

        return new(blockedIndex, values.ToImmutable());
    }

    /// <summary>Returns null for any other command.</summary>
    public static DiscardValuesCommand? Decode(ReadOnlySpan<byte> command) => Is(command) ? Read(command[Command.PrefixBytes..]) : null;

    public ReadOnlyMemory<byte> Encode()
    {
        var buffer = new ArrayBufferWriter<byte>();
        Span<byte> header = stackalloc byte[ValueHeaderBytes];
        BinaryPrimitives.WriteInt64LittleEndian(header[Command.PrefixBytes..], BlockedIndex);
        buffer.Write(header[..(Command.PrefixBytes + sizeof(long))]);
        foreach (var (key, revision) in Values)
        {
            BinaryPrimitives.WriteInt64LittleEndian(header, revision);
            BinaryPrimitives.WriteInt32LittleEndian(header[sizeof(long)..], key.Length);
            buffer.Write(header);
            buffer.Write(key);
        }

        return Command.AddPrefix(buffer.WrittenSpan.ToArray(), CommandKind.GiveUpValues, Caller.Process);
    }
}

/// <summary>
/// A <see cref="DiscardValuesCommand"/> in this node's log that names a blocked entry, and so changes the effect of that earlier entry.
/// </summary>
internal sealed record LoggedDiscard(long Index, long Term, DiscardValuesCommand Command, bool IsCommitted = false)
{
    /// <summary>Returns null for any other entry.</summary>
    public static LoggedDiscard? From(Entry entry) =>
        entry.Kind == EntryKind.Command && DiscardValuesCommand.Decode(entry.Payload.Span) is { BlockedIndex: not 0 } command
        && command.BlockedIndex < entry.Index
            ? new(entry.Index, entry.Term, command)
            : null;
}
