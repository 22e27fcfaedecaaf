using System.Buffers.Binary;
using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The events that one atomic write adds to one persistence ID, as part of an <see cref="AppendBatch"/>. They are stored together under one
/// key.
/// </summary>
/// <param name="Number">The zero-based position in the batch.</param>
/// <param name="Id">The persistence ID.</param>
/// <param name="KnownHighest">
/// The highest sequence number that the writer knows of. The record is rejected if the stored one (the head) is higher. See also
/// <see cref="AppendBatch.IsStrict"/>.
/// </param>
/// <param name="LastSequenceNr">The sequence number of the last event, which becomes the new head.</param>
/// <param name="EventCount">The number of events.</param>
/// <param name="Tags">The tags of all events.</param>
/// <param name="Value">The encoded events. Their epoch field is 0 until the state machine assigns offsets.</param>
internal sealed record AppendRecord(
    int Number, KeyName Id, long KnownHighest, long LastSequenceNr, int EventCount, KeyName[] Tags, ReadOnlyMemory<byte> Value)
{
    /// <summary>
    /// The most keys that a record without tags writes: the events, the head, the entry in the all-events index, and the entry in the list
    /// of persistence IDs.
    /// </summary>
    public const int UntaggedKeys = 4;

    /// <summary>
    /// Whether the writer has verified that <see cref="KnownHighest"/> is the head in the clusters that previously owned this persistence
    /// ID.
    /// </summary>
    public bool IsContinuation { get; init; }

    /// <summary>
    /// The fingerprint of the writing actor incarnation, which becomes <see cref="IdRecord.Writer"/>. Zero if the batch carries no
    /// fingerprints.
    /// </summary>
    public int Writer { get; init; }

    /// <summary>
    /// The fingerprint that the writer expects on the last stored event. A different one rejects the record, and null accepts any.
    /// </summary>
    public int? KnownWriter { get; init; }

    /// <summary>
    /// The value without its first two bytes, which are the format and the epoch. The epoch, the upper part of the events' offsets, is
    /// filled in when the record is stored.
    /// </summary>
    public ReadOnlyMemory<byte> AfterEpoch => Value[2..];
}

/// <summary>The result for one record of an append.</summary>
internal enum AppendResult : byte
{
    Stored = 0,

    /// <summary>The stored head or its writer is not what the writer expected.</summary>
    Conflict = 1,

    /// <summary>The slice (the group of persistence IDs) that contains this ID belongs to another cluster.</summary>
    OtherCluster = 2,

    /// <summary>
    /// The persistence ID may have events in a cluster that owned it earlier. See <see cref="AppendRecord.IsContinuation"/>.
    /// </summary>
    EarlierHead = 3,
}

/// <summary>
/// Whether an append packs several index entries into one key (a <see cref="SharedIndexEntry"/>). The numbers are stored in the log.
/// </summary>
internal enum IndexPacking
{
    /// <summary>Pack entries only if no transaction has ever written to the journal, so that the journal keeps one layout.</summary>
    Auto = 0,
    On = 1,
    Off = 2,
}

/// <summary>
/// The request of <see cref="CommandKind.Append"/>, which stores a batch of Akka.Persistence events in one revision. The journal client
/// encodes it, the leader stamps it with its cluster ID and time, and the state machine applies it.
/// </summary>
/// <param name="ClusterId">The Raft cluster ID of the leader that appended the command to the log.</param>
/// <param name="Time">That leader's clock, in microseconds since 2020.</param>
/// <param name="Keys">The key layout of the journal.</param>
/// <param name="Records">The records, in the order of their offsets.</param>
internal sealed record AppendBatch(long ClusterId, long Time, PersistenceKeys Keys, AppendRecord[] Records)
{
    /// <summary>Limited because queries need all index entries of one revision to fit into a page of 1,024 entries.</summary>
    public const int MaxRecords = 512;

    public const int MaxKeys = 4096;
    public const int MaxEvents = 1 << 20;

    /// <summary>A time in the year 2091. Clamping to it leaves half of all offsets unused even if a clock is far ahead.</summary>
    private const long MaxTime = 1L << 51;

    /// <summary>The flags share one number with the <see cref="IndexPacking"/> value, which occupies the two lowest bits.</summary>
    public const int StrictFlag = 4;

    /// <summary>Indicates that a <see cref="ShareId"/> follows. Valid only together with <see cref="StrictFlag"/>.</summary>
    private const int ShareFlag = 8;

    /// <summary>Indicates <see cref="HasWriterFingerprints"/>. Valid only together with <see cref="StrictFlag"/>.</summary>
    public const int WritersFlag = 16;

    private static readonly DateTimeOffset s_origin = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public IndexPacking IndexPacking { get; init; }

    /// <summary>
    /// Whether a record is also rejected if <see cref="AppendRecord.KnownHighest"/> is above the stored highest sequence number. That
    /// happens when a restore has lost events, and storing the record would then leave a gap in the sequence numbers.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>
    /// For a journal that is sharded over several clusters, the <see cref="JournalCluster.Id"/> that the writer expects this cluster to
    /// have. Null if the writer has no shard map.
    /// </summary>
    public long? ShareId { get; init; }

    /// <summary>
    /// Whether each record ends with writer fingerprints, which are short hashes that identify an actor incarnation. See
    /// <see cref="WriteFingerprints"/>.
    /// </summary>
    public bool HasWriterFingerprints { get; init; }

    public int KeyCount => Records.Sum(record => AppendRecord.UntaggedKeys + record.Tags.Length);

    /// <summary>Whether the leader must call <see cref="Stamp"/> before it appends this command to the log.</summary>
    public static bool NeedsStamp(ReadOnlySpan<byte> command) =>
        command is [_, (byte)CommandKind.Append or (byte)CommandKind.MapJournal or (byte)CommandKind.ChangeJournal, ..];

    /// <summary>Begins a request. <see cref="Write"/> adds each record.</summary>
    public static PackedWriter Begin(PersistenceKeys keys, int records, int capacity, IndexPacking packing = default, long? shareId = null)
    {
        var flags = (int)packing + StrictFlag + WritersFlag + (shareId is null ? 0 : ShareFlag);

        // The two zeros reserve space for the cluster ID and the time, which Stamp fills in.
        var request = new PackedWriter(capacity).FixedNumber(0).FixedNumber(0).Text(keys.Prefix).Number(flags);
        if (shareId is { } id) request.FixedNumber(id);
        return request.Number(records);
    }

    /// <summary>Returns the flags that follow a request's cluster ID, time and key prefix, or zero if it is malformed.</summary>
    public static long ReadFlags(ReadOnlySpan<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request);
            reader.FixedNumber();
            reader.FixedNumber();
            reader.Bytes();
            return reader.Number();
        }
        catch (InvalidDataException)
        {
            return 0;
        }
    }

    /// <summary>
    /// Adds a record to a request. If the request has a <see cref="ShareId"/>, the caller must then write
    /// <see cref="AppendRecord.IsContinuation"/> as a number.
    /// </summary>
    public static void Write(
        PackedWriter request, KeyName id, long knownHighest, long last, IReadOnlyCollection<string> tags, ReadOnlySpan<byte> value)
    {
        request.Bytes(id.Span).Number(knownHighest).Number(last).Number(tags.Count);
        foreach (var tag in tags) request.Bytes(KeyName.Of(tag).Span);
        request.Bytes(value);
    }

    /// <summary>
    /// Ends a record with the fingerprints of its writer and of the expected previous writer. They are usually equal, and are then sent
    /// only once.
    /// </summary>
    public static void WriteFingerprints(PackedWriter request, int writer, int? knownWriter)
    {
        var known = knownWriter is null ? KnownWriter.Any : knownWriter == writer ? KnownWriter.Same : KnownWriter.Other;
        request.Fingerprint(writer).Number((int)known);
        if (known == KnownWriter.Other) request.Fingerprint(knownWriter!.Value);
    }

    /// <summary>Returns a copy of a command with the leader's cluster ID and time filled in.</summary>
    public static ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command, ulong clusterId, DateTimeOffset now)
    {
        if (!Command.TryDecode(command, out _, out var request) || request.Length <= 2 * sizeof(long)) return command;

        // Find where the request begins in the command. Its first byte is the format, and the two reserved fields follow.
        command.Span.Overlaps(request.Span, out var start);
        var copy = command.ToArray();
        BinaryPrimitives.WriteUInt64BigEndian(copy.AsSpan(start + 1), clusterId);
        BinaryPrimitives.WriteInt64BigEndian(copy.AsSpan(start + 1 + sizeof(long)), (now - s_origin).Ticks / TimeSpan.TicksPerMicrosecond);
        return copy;
    }

    /// <summary>Returns null if the request is malformed, or exceeds a limit.</summary>
    public static AppendBatch? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<AppendBatch>(request, static (ref reader) =>
    {
        var clusterId = reader.FixedNumber();
        var time = reader.FixedNumber();
        var keys = reader.Keys();
        var flags = reader.Number();
        var packing = (IndexPacking)(flags & ~(StrictFlag | ShareFlag | WritersFlag));
        var isStrict = (flags & StrictFlag) != 0;
        long? shareId = (flags & ShareFlag) == 0 ? null : reader.FixedNumber();
        var hasWriterFingerprints = (flags & WritersFlag) != 0;
        if ((shareId is not null || hasWriterFingerprints) && !isStrict) return null;
        var count = reader.Count();
        if (count > MaxRecords || !Enum.IsDefined(packing)) return null;
        var records = new AppendRecord[count];
        var keysLeft = MaxKeys;
        var events = 0L;
        for (var i = 0; i < count; i++)
        {
            records[i] = ReadRecord(ref reader, i, keysLeft, flags);
            keysLeft -= AppendRecord.UntaggedKeys + records[i].Tags.Length;
            events += records[i].EventCount;
        }

        if (events > MaxEvents) return null;
        return new(clusterId, Math.Clamp(time, 1, MaxTime), keys, records)
        {
            IndexPacking = packing, IsStrict = isStrict, ShareId = shareId, HasWriterFingerprints = hasWriterFingerprints,
        };
    });

    private static AppendRecord ReadRecord(ref PackedReader reader, int number, int keysLeft, long flags)
    {
        var id = reader.Name();
        var knownHighest = reader.Number();
        var last = reader.Number();
        var tagCount = reader.Count();
        if (AppendRecord.UntaggedKeys + tagCount > keysLeft || last <= knownHighest || last < 0) throw reader.Corrupt();
        var tags = tagCount == 0 ? [] : new KeyName[tagCount];
        for (var i = 0; i < tagCount; i++) tags[i] = reader.Name();
        if (tagCount > 1 && tags.DistinctBy(tag => new Bytes(tag.Memory)).Count() < tagCount) throw reader.Corrupt();
        var value = reader.Memory();
        var isContinuation = (flags & ShareFlag) != 0 && reader.Number() != 0;
        var writer = (flags & WritersFlag) == 0 ? 0 : reader.Fingerprint();
        return new(number, id, knownHighest, last, CountEvents(value.Span), tags, value)
        {
            IsContinuation = isContinuation, Writer = writer, KnownWriter = (flags & WritersFlag) == 0
                ? null
                : ReadKnownWriter(ref reader, writer),
        };
    }

    private static int? ReadKnownWriter(ref PackedReader reader, int writer) => (KnownWriter)reader.Number() switch
    {
        KnownWriter.Any => null,
        KnownWriter.Same => writer,
        KnownWriter.Other => reader.Fingerprint(),
        _ => throw reader.Corrupt(),
    };

    /// <summary>Returns the number of events in an encoded record. Throws unless the record has epoch 0 and at least one event.</summary>
    private static int CountEvents(ReadOnlySpan<byte> record)
    {
        // Skip the epoch and the persistence ID, which precede the event count. The epoch is the byte record[1].
        var reader = new PackedReader(default, record);
        reader.Number();
        reader.Bytes();
        var events = reader.Count();
        return record[1] == 0 && events > 0 ? events : throw reader.Corrupt();
    }

    /// <summary>How the expected previous writer is encoded. The numbers are stored in the log.</summary>
    private enum KnownWriter
    {
        Any = 0,
        Same = 1,
        Other = 2,
    }
}
