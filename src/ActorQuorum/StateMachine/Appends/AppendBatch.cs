using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The events of one persistence id in an <see cref="AppendBatch"/>.</summary>
/// <param name="Number">The place in the batch, from 0.</param>
/// <param name="Id">The persistence id.</param>
/// <param name="KnownHighest">The record is refused if the id's head is above this number. See <see cref="AppendBatch.IsStrict"/>.</param>
/// <param name="LastSequenceNr">The new head.</param>
/// <param name="Events">The number of events.</param>
/// <param name="Tags">The tags of all events.</param>
/// <param name="Value">The record, with epoch 0.</param>
internal sealed record AppendRecord(
    int Number, KeyName Id, long KnownHighest, long LastSequenceNr, int Events, KeyName[] Tags, ReadOnlyMemory<byte> Value)
{
    /// <summary>The record, the head, the entry in the index of all events, and the entry in the list of ids.</summary>
    public const int UntaggedKeys = 4;

    /// <summary>Whether the writer has found <see cref="KnownHighest"/> to be the head in the earlier clusters of the slice.</summary>
    public bool Continues { get; init; }

    /// <summary>The new <see cref="IdRecord.Writer"/>. Zero in an append that names no writers.</summary>
    public int Writer { get; init; }

    /// <summary>The record is refused if the id has another writer than this one. Null accepts any.</summary>
    public int? KnownWriter { get; init; }

    /// <summary>The value without its format and its epoch, which take one byte each.</summary>
    public ReadOnlyMemory<byte> AfterEpoch => Value[2..];
}

/// <summary>The answer for one record of an append.</summary>
internal enum AppendResult : byte
{
    Stored = 0,

    /// <summary>The writer does not know the head.</summary>
    Conflict = 1,

    /// <summary>This cluster's map gives the slice to another one.</summary>
    OtherCluster = 2,

    /// <summary>The id may have a head in an earlier cluster. See <see cref="AppendRecord.Continues"/>.</summary>
    EarlierHead = 3,
}

/// <summary>Whether an append writes a <see cref="SharedEntry"/>. The numbers are stored in the log.</summary>
internal enum Sharing
{
    /// <summary>Only if no transaction has ever written to the journal. Otherwise an earlier release may be reading it.</summary>
    Auto = 0,
    On = 1,
    Off = 2,
}

/// <summary><see cref="CommandKind.Append"/> (docs/internals/formats.md, "Events").</summary>
/// <param name="ClusterId">The cluster of the leader that has added the command to the log.</param>
/// <param name="Time">That leader's clock, in microseconds since 2020.</param>
/// <param name="Keys">The journal.</param>
/// <param name="Records">The records, in the order of their offsets.</param>
internal sealed record AppendBatch(long ClusterId, long Time, PersistenceKeys Keys, AppendRecord[] Records)
{
    /// <summary>Readers of all releases need a whole revision to fit into a page of 1,024 entries.</summary>
    public const int MaxRecords = 512;

    public const int MaxKeys = 4096;
    public const int MaxEvents = 1 << 20;

    /// <summary>In the year 2091. A clock that is far ahead still leaves half of all offsets.</summary>
    private const long MaxTime = 1L << 51;

    /// <summary>Added to the number of the <see cref="Sharing"/>.</summary>
    private const int StrictFlag = 4;

    /// <summary>Only a strict append can have this flag.</summary>
    private const int ShareFlag = 8;

    /// <summary>Only a strict append can have this flag.</summary>
    private const int WritersFlag = 16;

    private static readonly DateTimeOffset s_origin = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public Sharing Sharing { get; init; }

    /// <summary>Whether a record is also refused if its writer is ahead of the head. It would leave a hole, as after a restore.</summary>
    public bool IsStrict { get; init; }

    /// <summary>The <see cref="JournalCluster.Id"/> that the writer expects here. Null if it knows no map.</summary>
    public long? ShareId { get; init; }

    /// <summary>Whether each record ends with the fields of <see cref="WriteWriters"/>.</summary>
    public bool NamesWriters { get; init; }

    public int KeyCount => Records.Sum(record => AppendRecord.UntaggedKeys + record.Tags.Length);

    public static bool NeedsStamp(ReadOnlySpan<byte> command) =>
        command is [_, (byte)CommandKind.Append or (byte)CommandKind.MapJournal or (byte)CommandKind.ChangeJournal, ..];

    /// <summary>Begins a request. <see cref="Write"/> adds each record.</summary>
    public static PackedWriter Begin(
        PersistenceKeys keys, int records, int capacity, Sharing sharing = default, int level = FeatureLevel.Appends,
        long? shareId = null)
    {
        var flags = (int)sharing + (shareId is null ? 0 : ShareFlag);
        if (level >= FeatureLevel.StrictAppends) flags += StrictFlag;
        if (level >= FeatureLevel.IdRecords) flags += WritersFlag;
        var request = new PackedWriter(capacity).FixedNumber(0).FixedNumber(0).Text(keys.Prefix).Number(flags);
        if (shareId is { } id) request.FixedNumber(id);
        return request.Number(records);
    }

    /// <summary>Returns the feature level that a request needs. It reads only the start.</summary>
    public static int GetLevel(ReadOnlySpan<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request);
            reader.FixedNumber();
            reader.FixedNumber();
            reader.Bytes();
            var flags = reader.Number();
            if ((flags & StrictFlag) == 0) return FeatureLevel.Appends;
            return (flags & WritersFlag) == 0 ? FeatureLevel.StrictAppends : FeatureLevel.IdRecords;
        }
        catch (InvalidDataException)
        {
            return FeatureLevel.Appends;
        }
    }

    /// <summary>
    /// Returns a request as a feature level sees it. An older leader puts an append with a new flag into the log, and refuses it as
    /// malformed when it applies it. Its newer followers must do exactly the same.
    /// </summary>
    public static ReadOnlyMemory<byte> AtLevel(int level, CommandKind kind, ReadOnlyMemory<byte> request) =>
        kind == CommandKind.Append && GetLevel(request.Span) > Math.Max(level, FeatureLevel.Appends) ? default : request;

    /// <summary>In a request with a <see cref="ShareId"/>, the number for <see cref="AppendRecord.Continues"/> must follow.</summary>
    public static void Write(
        PackedWriter request, KeyName id, long knownHighest, long last, IReadOnlyCollection<string> tags, ReadOnlySpan<byte> value)
    {
        request.Bytes(id.Span).Number(knownHighest).Number(last).Number(tags.Count);
        foreach (var tag in tags) request.Bytes(KeyName.Of(tag).Span);
        request.Bytes(value);
    }

    /// <summary>Ends a record. Usually a writer follows itself, and its mark is sent once.</summary>
    public static void WriteWriters(PackedWriter request, int writer, int? knownWriter)
    {
        var known = knownWriter is null ? KnownWriter.Any : knownWriter == writer ? KnownWriter.Same : KnownWriter.Other;
        request.Mark(writer).Number((int)known);
        if (known == KnownWriter.Other) request.Mark(knownWriter!.Value);
    }

    /// <summary>Returns a copy of a command with the leader's cluster and time.</summary>
    public static ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command, ulong clusterId, DateTimeOffset now)
    {
        if (!Command.TryDecode(command, out _, out var request) || request.Length <= 2 * sizeof(long)) return command;
        command.Span.Overlaps(request.Span, out var start);
        var copy = command.ToArray();
        BinaryPrimitives.WriteUInt64BigEndian(copy.AsSpan(start + 1), clusterId);
        BinaryPrimitives.WriteInt64BigEndian(copy.AsSpan(start + 1 + sizeof(long)), (now - s_origin).Ticks / TimeSpan.TicksPerMicrosecond);
        return copy;
    }

    /// <summary>Returns null if the request is malformed, or exceeds a limit.</summary>
    public static AppendBatch? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var clusterId = reader.FixedNumber();
            var time = reader.FixedNumber();
            var prefix = reader.Text();
            var flags = reader.Number();
            var sharing = (Sharing)(flags & ~(StrictFlag | ShareFlag | WritersFlag));
            var isStrict = (flags & StrictFlag) != 0;
            long? shareId = (flags & ShareFlag) == 0 ? null : reader.FixedNumber();
            var namesWriters = (flags & WritersFlag) != 0;
            if ((shareId is not null || namesWriters) && !isStrict) return null;
            var count = reader.Count();
            if (count > MaxRecords || !Enum.IsDefined(sharing) || !PersistenceKeys.IsName(prefix)) return null;
            var records = new AppendRecord[count];
            var keysLeft = MaxKeys;
            var events = 0L;
            for (var i = 0; i < count; i++)
            {
                records[i] = ReadRecord(ref reader, request, i, keysLeft, flags);
                keysLeft -= AppendRecord.UntaggedKeys + records[i].Tags.Length;
                events += records[i].Events;
            }

            if (!reader.IsAtEnd || events > MaxEvents) return null;
            return new(clusterId, Math.Clamp(time, 1, MaxTime), new(prefix), records)
            {
                Sharing = sharing, IsStrict = isStrict, ShareId = shareId, NamesWriters = namesWriters,
            };
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static AppendRecord ReadRecord(ref PackedReader reader, ReadOnlyMemory<byte> request, int number, int keysLeft, long flags)
    {
        var id = reader.Name(request);
        var knownHighest = reader.Number();
        var last = reader.Number();
        var tagCount = reader.Count();
        if (AppendRecord.UntaggedKeys + tagCount > keysLeft || last <= knownHighest || last < 0) throw reader.Damaged();
        var tags = tagCount == 0 ? [] : new KeyName[tagCount];
        for (var i = 0; i < tagCount; i++) tags[i] = reader.Name(request);
        if (tagCount > 1 && tags.DistinctBy(tag => new Bytes(tag.Memory)).Count() < tagCount) throw reader.Damaged();
        var value = reader.Bytes(request);
        var continues = (flags & ShareFlag) != 0 && reader.Number() != 0;
        var writer = (flags & WritersFlag) == 0 ? 0 : reader.Mark();
        return new(number, id, knownHighest, last, CountEvents(value.Span), tags, value)
        {
            Continues = continues, Writer = writer, KnownWriter = (flags & WritersFlag) == 0 ? null : ReadKnownWriter(ref reader, writer),
        };
    }

    private static int? ReadKnownWriter(ref PackedReader reader, int writer) => (KnownWriter)reader.Number() switch
    {
        KnownWriter.Any => null,
        KnownWriter.Same => writer,
        KnownWriter.Other => reader.Mark(),
        _ => throw reader.Damaged(),
    };

    /// <summary>Also checks that the record has epoch 0, and at least one event.</summary>
    private static int CountEvents(ReadOnlySpan<byte> record)
    {
        var reader = new PackedReader(default, record);
        reader.Number();
        reader.Bytes();
        var events = reader.Count();
        return record[1] == 0 && events > 0 ? events : throw reader.Damaged();
    }

    /// <summary>The numbers are stored in the log.</summary>
    private enum KnownWriter
    {
        Any = 0,
        Same = 1,
        Other = 2,
    }
}
