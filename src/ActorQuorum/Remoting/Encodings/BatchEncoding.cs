using System.Collections.Immutable;
using System.Runtime.InteropServices;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using static ActorQuorum.Platform.WireWriter;
using static ActorQuorum.Remoting.Encodings.MessageEncoding;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>
/// Hand-written protobuf encoders and decoders for the two peer.proto messages that every write passes through: AppendEntries and Forward.
/// They produce the same bytes as the generated classes, which would allocate several objects for each write and member. The numeric
/// literals are the field numbers in peer.proto, and a tag is <c>field &lt;&lt; 3 | wire type</c>.
/// </summary>
internal static class BatchEncoding
{
    /// <summary>The entries of a message up to this size share one array.</summary>
    private const int MaxSharedBytes = 64 << 10;

    private const uint LengthDelimited = (uint)WireType.Length;
    private const uint EntryTag = 6 << 3 | LengthDelimited;

    /// <summary>
    /// Returns the encoded size. Besides Raft's usual fields, the message has <c>Session</c>, the index of the entry that added the
    /// follower, and <c>Founding</c>, a hash of the cluster's initial members.
    /// </summary>
    public static int GetSize(AppendEntries append)
    {
        long size = SizeOf(append.Group) + SizeOf(append.Term) + SizeOf(append.PreviousIndex) + SizeOf(append.PreviousTerm)
            + SizeOf(append.CommitIndex) + SizeOf(append.Session) + FixedSizeOf(append.Founding);
        foreach (var entry in append.Entries) size += LengthFieldSize(GetSize(entry));
        return checked((int)size);
    }

    /// <summary>Returns the encoded size of a request that a follower forwards to its leader.</summary>
    public static int GetSize(Forward forward) =>
        SizeOf(forward.RequestId) + SizeOf((long)forward.Kind) + SizeOf(forward.Payload) + SizeOf(GetTicks(forward))
        + SizeOf(forward.CompletesLocally ? 1 : 0) + SizeOf(forward.Term) + NumberFieldSize(forward.Incarnation);

    public static void Write(ref WireWriter writer, AppendEntries append, List<SharedPayload>? shared)
    {
        writer.Number(1, append.Group);
        writer.Number(2, append.Term);
        writer.Number(3, append.PreviousIndex);
        writer.Number(4, append.PreviousTerm);
        writer.Number(5, append.CommitIndex);
        foreach (var entry in append.Entries)
        {
            writer.Length(6, GetSize(entry));
            writer.Number(1, entry.Index);
            writer.Number(2, entry.Term);
            writer.Number(3, (long)entry.Kind);
            SharedPayload.Write(ref writer, 4, entry.Payload, shared);
        }

        writer.Number(7, append.Session);
        writer.Fixed64(8, append.Founding);
    }

    public static void Write(ref WireWriter writer, Forward forward, List<SharedPayload>? shared)
    {
        writer.Number(1, forward.RequestId);
        writer.Number(2, (long)forward.Kind);
        SharedPayload.Write(ref writer, 3, forward.Payload, shared);
        writer.Number(4, GetTicks(forward));
        writer.Number(5, forward.CompletesLocally ? 1L : 0);
        writer.Number(6, forward.Term);
        writer.Number(7, forward.Incarnation);
    }

    /// <summary>
    /// Decodes an AppendEntries message. The entries' payloads are slices of <paramref name="body"/>, which stays in memory as long as any
    /// of them.
    /// </summary>
    public static AppendEntries ReadAppend(in MessageHeader header, ReadOnlyMemory<byte> body)
    {
        var (group, term, previousIndex, previousTerm, commitIndex, session, bootstrapId, count) = (0, 0L, 0L, 0L, 0L, 0L, 0UL, 0);
        var reader = new WireReader(body.Span);
        while (reader.Next())
        {
            if (reader.Tag == EntryTag) count++;
            switch (reader.Tag)
            {
                case 1 << 3: group = Group((uint)reader.Varint()); break;
                case 2 << 3: term = Number(reader.Varint()); break;
                case 3 << 3: previousIndex = Number(reader.Varint()); break;
                case 4 << 3: previousTerm = Number(reader.Varint()); break;
                case 5 << 3: commitIndex = Number(reader.Varint()); break;
                case 7 << 3: session = Number(reader.Varint()); break;
                case 8 << 3 | (uint)WireType.Fixed64: bootstrapId = reader.Fixed64(); break;
                default: reader.Skip(); break;
            }
        }

        ThrowIfMalformed(reader);
        var entries = ReadEntries(body, count, term, previousIndex, Math.Max(1, previousTerm));
        return new(group, header.From, header.To, term, header.Incarnation, previousIndex, previousTerm, entries, commitIndex)
        {
            Session = session, Founding = bootstrapId,
        };
    }

    /// <summary>
    /// Like <see cref="ReadAppend"/>, but copies the data out of a buffer that will be reused. In a large message each entry gets its own
    /// array, so that the store can retain one value without the rest.
    /// </summary>
    public static AppendEntries CopyAppend(in MessageHeader header, ReadOnlyMemory<byte> body)
    {
        if (body.Length <= MaxSharedBytes) return ReadAppend(header, body.ToArray());
        var append = ReadAppend(header, body);
        var entries = ImmutableArray.CreateRange(append.Entries, entry => entry with { Payload = entry.Payload.ToArray() });
        return append with { Entries = entries };
    }

    /// <summary>Copies the payload. A request can wait a long time, and must not keep the rest of its batch in memory.</summary>
    public static Forward ReadForward(ReadOnlyMemory<byte> body)
    {
        var (id, kind, payload, ticks) = (0L, RequestKind.Command, ReadOnlyMemory<byte>.Empty, 0UL);
        var (completesLocally, term, incarnation) = (false, 0L, 0UL);
        var reader = new WireReader(body.Span);
        while (reader.Next())
        {
            switch (reader.Tag)
            {
                case 1 << 3: id = Number(reader.Varint()); break;

                // ToEnum and Number come from MessageEncoding, and reject values that are out of range. Lease is the highest valid kind.
                case 2 << 3: kind = ToEnum((int)reader.Varint(), RequestKind.Lease); break;
                case 3 << 3 | LengthDelimited: payload = reader.Bytes(body); break;
                case 4 << 3: ticks = reader.Varint(); break;
                case 5 << 3: completesLocally = reader.Bool(); break;
                case 6 << 3: term = Number(reader.Varint()); break;
                case 7 << 3: incarnation = reader.Varint(); break;
                default: reader.Skip(); break;
            }
        }

        ThrowIfMalformed(reader);
        return ticks <= (ulong)TimeoutLimit.Ticks
            ? new(
                id, kind, payload.ToArray(), new(
                    (long)ticks)) { CompletesLocally = completesLocally, Term = term, Incarnation = incarnation }
            : throw new MalformedMessageException($"a timeout of {ticks} ticks exceeds {TimeoutLimit}");
    }

    public static void ThrowIfMalformed(in WireReader reader)
    {
        if (reader.IsMalformed) throw new MalformedMessageException("it is not valid protobuf");
    }

    private static ImmutableArray<Entry> ReadEntries(ReadOnlyMemory<byte> body, int count, long term, long lastIndex, long lastTerm)
    {
        var entries = new Entry[count];
        var reader = new WireReader(body.Span);
        for (var i = 0; i < count; i++)
        {
            while (reader.Next() && reader.Tag != EntryTag) reader.Skip();
            var entry = entries[i] = ReadEntry(reader.Bytes(body));
            if (entry.Index != lastIndex + 1 || entry.Term < lastTerm || entry.Term > term)
            {
                throw new MalformedMessageException(
                    $"entry {entry.Index} of term {entry.Term} cannot follow entry {lastIndex} of term {lastTerm} in term {term}");
            }

            (lastIndex, lastTerm) = (entry.Index, entry.Term);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(entries);
    }

    private static Entry ReadEntry(ReadOnlyMemory<byte> body)
    {
        var (index, term, kind, payload) = (0L, 0L, EntryKind.Noop, ReadOnlyMemory<byte>.Empty);
        var reader = new WireReader(body.Span);
        while (reader.Next())
        {
            switch (reader.Tag)
            {
                case 1 << 3: index = Number(reader.Varint()); break;
                case 2 << 3: term = Number(reader.Varint()); break;
                case 3 << 3: kind = ToEnum((int)reader.Varint(), EntryKind.FeatureLevel); break;
                case 4 << 3 | LengthDelimited: payload = reader.Bytes(body); break;
                default: reader.Skip(); break;
            }
        }

        ThrowIfMalformed(reader);
        return new(index, term, kind, payload);
    }

    private static int GetSize(Entry entry) => SizeOf(entry.Index) + SizeOf(entry.Term) + SizeOf((long)entry.Kind) + SizeOf(entry.Payload);

    public static int SizeOf(long number) => NumberFieldSize((ulong)number);

    public static int FixedSizeOf(ulong number) => number == 0 ? 0 : 1 + sizeof(ulong);

    private static int SizeOf(ReadOnlyMemory<byte> bytes) => bytes.IsEmpty ? 0 : (int)LengthFieldSize(bytes.Length);

    private static long GetTicks(Forward forward) => Math.Clamp(forward.Timeout.Ticks, 0, TimeoutLimit.Ticks);
}
