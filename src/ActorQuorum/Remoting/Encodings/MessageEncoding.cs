using System.Runtime.CompilerServices;
using System.Text;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>
/// Encodes and decodes the peer messages defined in peer.proto. Decoding validates every number and size, so a message returned by
/// <see cref="Decode"/> is safe to use.
/// </summary>
/// <remarks>
/// On the wire, a message is a length-delimited <see cref="MessageHeader"/> followed by the body, and its kind is Akka's manifest, a
/// two-letter code. The most frequent messages are encoded by hand (<see cref="BatchEncoding"/>, <see cref="ProgressEncoding"/>), and the
/// others through the generated classes.
/// </remarks>
internal static partial class MessageEncoding
{
    /// <summary>
    /// The upper bound for indexes, terms and other counters. It ensures that incrementing a received number cannot overflow.
    /// </summary>
    public const ulong NumberLimit = PeerProtocol.NumberLimit;

    public const int MemberLimit = 1024;

    private const int BallotFieldLimit = 16;

    public const int HeaderLimitBytes = 4 << 10;

    /// <summary>The timeout of a forwarded request is clamped to this value.</summary>
    public static readonly TimeSpan TimeoutLimit = TimeSpan.FromDays(1);

    private static readonly string[] s_frequentKinds = ["AE", "AR", "HB", "HR", "FW", "FR", "RB"];

    /// <summary>Returns a message's manifest, a two-letter code for its kind.</summary>
    /// <exception cref="ArgumentException">This kind of message cannot be sent.</exception>
    public static string GetManifest(PeerMessage message) => message switch
    {
        Consensus { Message: AppendEntries } => "AE",
        Consensus { Message: AppendEntriesReply } => "AR",
        Consensus { Message: Heartbeat } => "HB",
        Consensus { Message: HeartbeatReply } => "HR",
        Consensus { Message: RequestVote } => "RV",
        Consensus { Message: RequestVoteReply } => "VR",
        Consensus { Message: TimeoutNow } => "TN",
        Consensus { Message: Introduction } => "IN",
        Forward => "FW",
        ForwardReply => "FR",
        RequestBatch => "RB",
        ProcessorsRequest => "PW",
        ProcessorsReply => "PT",
        SpaceShortage => "SS",
        DiskLimit => "DL",
        DigestRequest => "DW",
        DigestReply => "DT",
        DigestMismatch => "DR",
        SummaryRequest => "SW",
        SummaryReply => "ST",
        SnapshotOffer => "SO",
        SnapshotChunk => "SC",
        SnapshotProgress => "SP",
        ValueRequest => "VW",
        ValueReply => "VT",
        SnapshotWanted => "SN",
        SnapshotBaseWanted => "BW",
        SnapshotBase => "BS",
        IndexRangeRequest => "IW",
        IndexRangeReply => "IT",
        WriteRateLimits => "WP",
        Ballot => "BA",
        Greeting => "HI",
        _ => throw UnsendableError(message),
    };

    /// <summary>Returns the manifest as a string, without allocating for the most frequent kinds of message.</summary>
    public static string ReadManifest(ReadOnlySpan<byte> manifest)
    {
        foreach (var kind in s_frequentKinds)
            if (Ascii.Equals(manifest, kind))
                return kind;
        return manifest.Length == 2 ? Encoding.ASCII.GetString(manifest) : "";
    }

    /// <summary>Like <see cref="Decode"/>, but the result does not refer to <paramref name="body"/>, so its buffer can be reused.</summary>
    public static PeerMessage DecodeCopy(string kind, in MessageHeader header, ReadOnlyMemory<byte> body) =>
        kind == "AE" ? new Consensus(BatchEncoding.CopyAppend(header, body)) : Decode(kind, header, body);

    /// <summary>Encodes a header. The result can be reused for all messages to the same receiver.</summary>
    public static byte[] EncodeHeader(in MessageHeader header)
    {
        var wire = new Wire.PeerHeader
        {
            ProtocolVersion = header.ProtocolVersion,
            ClusterId = header.ClusterId,
            From = header.From.Value,
            To = header.To.Value,
            Incarnation = header.Incarnation,
            Process = header.Process,
            SupportedLevel = (uint)header.SupportedLevel,
            TakesBackups = header.TakesBackups,
            UsersIndex = (ulong)header.LastAuthPosition.Index,
            UsersTerm = (ulong)header.LastAuthPosition.Term,
        };
        if (header.Contact is { } contact)
        {
            (wire.Name, wire.Host, wire.Port, wire.BirthMs) = (contact.Name, contact.Host, (uint)contact.Port, (ulong)contact.BirthMs);
        }

        using var stream = new MemoryStream();
        wire.WriteDelimitedTo(stream);
        return stream.ToArray();
    }

    public static byte[] Encode(byte[] header, PeerMessage message) => CreateSized(header, message).ToArray();

    /// <summary>Computes a message's encoded size, and returns the message in a form that can be written directly into a buffer.</summary>
    public static SizedMessage CreateSized(ReadOnlyMemory<byte> header, PeerMessage message)
    {
        var generated = ToWire(message);
        return new(header, message, generated, checked((int)(header.Length + GetDirectSize(message) + (generated?.CalculateSize() ?? 0))));
    }

    /// <summary>Returns whether the encoded message, excluding its header, is within the size limit.</summary>
    public static bool Fits(PeerMessage message, int limitBytes) =>
        GetMaxSize(message) <= limitBytes || GetDirectSize(message) + (ToWire(message)?.CalculateSize() ?? 0) <= limitBytes;

    /// <summary>Decodes the header, and returns the remaining bytes in <paramref name="body"/>.</summary>
    /// <exception cref="MalformedMessageException">There is no valid header.</exception>
    public static MessageHeader DecodeHeader(ReadOnlyMemory<byte> message, out ReadOnlyMemory<byte> body)
    {
        var bytes = message.Span;
        var start = 0;
        if (!Varint.TryRead(bytes[..Math.Min(bytes.Length, sizeof(ushort))], ref start, out var length))
            throw new MalformedMessageException("the header has no length");
        var size = (int)length;
        if (size > HeaderLimitBytes || size > bytes.Length - start)
        {
            throw new MalformedMessageException(
                $"the header has {size} bytes, but the limit is {Math.Min(HeaderLimitBytes, bytes.Length - start)}");
        }

        var wire = Parse(Wire.PeerHeader.Parser, bytes.Slice(start, size));
        body = message[(start + size)..];
        return new MessageHeader(wire.ClusterId, new MemberId(wire.From), new MemberId(wire.To), wire.Incarnation, wire.Process)
        {
            ProtocolVersion = wire.ProtocolVersion,
            SupportedLevel = (int)Math.Clamp(wire.SupportedLevel, FeatureLevel.Initial, int.MaxValue),
            TakesBackups = wire.TakesBackups,
            LastAuthPosition = new(Number(wire.UsersIndex), Number(wire.UsersTerm)),
            Contact = wire.Port == 0
                ? null
                : new SenderContact(wire.Name, wire.Host, int.CreateSaturating(wire.Port), long.CreateSaturating(wire.BirthMs)),
        };
    }

    /// <summary>Decodes a message. Entries refer to <paramref name="body"/>, so it must never change.</summary>
    /// <exception cref="MalformedMessageException">The kind is unknown, or the message is invalid.</exception>
    public static PeerMessage Decode(string kind, in MessageHeader header, ReadOnlyMemory<byte> body) => kind switch
    {
        "AE" => new Consensus(BatchEncoding.ReadAppend(header, body)),
        "FW" => BatchEncoding.ReadForward(body),
        "RB" => ReadBatch(body),
        _ => DecodeGenerated(kind, header, body.Span),
    };

    /// <summary>
    /// Decodes the kinds of message that need only a span of the bytes. <see cref="GetManifest"/> lists the two-letter codes.
    /// </summary>
    private static PeerMessage DecodeGenerated(string kind, in MessageHeader header, ReadOnlySpan<byte> body) => kind switch
    {
        "AR" => new Consensus(ProgressEncoding.ReadReply(header, body)),
        "HB" => new Consensus(ProgressEncoding.ReadHeartbeat(header, body)),
        "HR" => new Consensus(FromWire(Parse(Wire.HeartbeatReply.Parser, body), header)),
        "RV" => new Consensus(FromWire(Parse(Wire.RequestVote.Parser, body), header)),
        "VR" => new Consensus(FromWire(Parse(Wire.RequestVoteReply.Parser, body), header)),
        "TN" => new Consensus(FromWire(Parse(Wire.TimeoutNow.Parser, body), header)),
        "IN" => new Consensus(FromWire(Parse(Wire.Introduction.Parser, body), header)),
        "FR" => FromWire(Parse(Wire.ForwardReply.Parser, body)),
        "PW" => new ProcessorsRequest(Number(Parse(Wire.ProcessorsRequest.Parser, body).Number)),
        "PT" => FromWire(Parse(Wire.ProcessorsReply.Parser, body)),
        "SS" => new SpaceShortage((Shortage)Parse(Wire.SpaceShortage.Parser, body).Kind),
        "DL" => ToDiskLimit(Parse(Wire.DiskLimit.Parser, body)),
        "DW" => FromWire(Parse(Wire.DigestRequest.Parser, body)),
        "DT" => FromWire(Parse(Wire.DigestReply.Parser, body)),
        "DR" => new DigestMismatch(Number(Parse(Wire.DigestMismatch.Parser, body).Number)),
        "SW" => new SummaryRequest(Number(Parse(Wire.SummaryRequest.Parser, body).Number)),
        "ST" => FromWire(Parse(Wire.SummaryReply.Parser, body)),
        "SO" => FromWire(Parse(Wire.SnapshotOffer.Parser, body)),
        "SC" => FromWire(Parse(Wire.SnapshotChunk.Parser, body)),
        "SP" => FromWire(Parse(Wire.SnapshotProgress.Parser, body)),
        "VW" => FromWire(Parse(Wire.ValueRequest.Parser, Limit(body, ValueMessage.MaxValues, "values", otherFields: 1))),
        "VT" => FromWire(Parse(Wire.ValueReply.Parser, Limit(body, ValueMessage.MaxValues, "values", otherFields: 1))),
        "SN" => new SnapshotWanted(Number(Parse(Wire.SnapshotWanted.Parser, body).Index)),
        "BW" => new SnapshotBaseWanted(),
        "BS" => FromWire(Parse(Wire.SnapshotBase.Parser, body)),
        "IW" => FromWire(Parse(Wire.IndexRangeRequest.Parser, body)),
        "IT" => FromWire(Parse(Wire.IndexRangeReply.Parser, Limit(body, IndexRangeReply.MaxVersions, "versions", otherFields: 2))),
        "WP" => FromWire(Parse(Wire.WritePace.Parser, body)),
        "BA" => FromWire(Parse(Wire.Ballot.Parser, Limit(body, BallotFieldLimit, "fields")), header),
        "HI" => Greeting.Instance,
        _ => throw new MalformedMessageException("its kind is unknown; run the same release on all members"),
    };

    /// <summary>Returns the size of the fields that are encoded by hand, without the generated classes.</summary>
    private static long GetDirectSize(PeerMessage message) => message switch
    {
        Consensus(AppendEntries append) => BatchEncoding.GetSize(append),
        Consensus(AppendEntriesReply reply) => ProgressEncoding.GetSize(reply),
        Consensus(Heartbeat heartbeat) => ProgressEncoding.GetSize(heartbeat),
        Forward forward => BatchEncoding.GetSize(forward),
        RequestBatch batch => batch.Forwards.Sum(forward => WireWriter.LengthFieldSize(BatchEncoding.GetSize(forward))),
        _ => 0,
    };

    /// <summary>Converts the fields that are not written by hand to a generated protobuf message. Returns null if there are none.</summary>
    private static IMessage? ToWire(PeerMessage message) => message switch
    {
        Consensus(AppendEntries or AppendEntriesReply or Heartbeat) or Forward or RequestBatch { Replies.IsEmpty: true } => null,
        Consensus(var raft) => ToWire(raft),
        ForwardReply reply => ToWire(reply),
        RequestBatch batch => new Wire.RequestBatch { Replies = { batch.Replies.Select(ToWire) } },
        ProcessorsRequest(var number) => new Wire.ProcessorsRequest { Number = (ulong)number },
        ProcessorsReply reply => new Wire.ProcessorsReply { Number = (ulong)reply.Number, Names = { reply.Names } },
        SpaceShortage(var kind) => new Wire.SpaceShortage { Kind = (uint)kind },
        DiskLimit limit => new Wire.DiskLimit
        {
            Bytes = (ulong)limit.Bytes, KeyQuota = (ulong)limit.KeyQuotaBytes, StoreQuota = (ulong)limit.StoreQuotaBytes,
            WholeBytes = (ulong)limit.WholeBytes, Version = limit.Version, ClockMs = (ulong)limit.ClockMs,
        },
        WriteRateLimits(var writes, var deletes) => new Wire.WritePace { WriteBytes = (ulong)writes, DeleteBytes = (ulong)deletes },
        // The Digest messages carry the state hashes of the corruption check. CompactedAndOne is the compacted revision plus one, because
        // that revision can be -1.
        DigestRequest m => new Wire.DigestRequest
        {
            Number = (ulong)m.Number, Index = (ulong)m.Index, Revision = (ulong)m.Revision,
            CompactedAndOne = (ulong)(m.Compacted - CompactedRevision.None), AuthVersion = (ulong)m.AuthVersion,
            SealIndex = (ulong)m.DeduplicationCheckpointIndex, JournalsCompacted = (ulong)m.JournalsCompacted,
            FeatureLevel = (uint)m.Level,
        },
        DigestReply m => new Wire.DigestReply
        {
            Number = (ulong)m.Number, IsKnown = m.Hash is not null, Hash = m.Hash ?? 0, Format = ContentDigest.Format,
        },
        DigestMismatch(var number) => new Wire.DigestMismatch { Number = (ulong)number },
        SummaryRequest(var number) => new Wire.SummaryRequest { Number = (ulong)number },
        SummaryReply reply => ToWire(reply),
        SnapshotMessage snapshot => ToWire(snapshot),
        ValueMessage values => ToWire(values),
        Ballot(var voting) => ToWire(voting),
        Greeting => new Wire.Greeting(),
        _ => throw UnsendableError(message),
    };

    /// <summary>
    /// Returns a cheap upper bound on the encoded size of common messages, allowing 100 bytes for their fixed fields, and int.MaxValue for
    /// the rest.
    /// </summary>
    private static long GetMaxSize(PeerMessage message) => message switch
    {
        Consensus { Message: AppendEntries append } => BatchEncoding.GetSize(append),
        Consensus { Message: not Introduction } => 100,
        Forward forward => forward.Payload.Length + 100L,
        ForwardReply { Detail: null, Result: null or { Error: null } } reply => (reply.Result?.Payload.Length ?? 0) + 100L,
        RequestBatch batch => batch.Forwards.Sum(GetMaxSize) + batch.Replies.Sum(GetMaxSize),
        SnapshotChunk chunk => chunk.Bytes.Length + 100L,
        _ => int.MaxValue,
    };

    private static DigestRequest FromWire(Wire.DigestRequest m) => new(
        Number(m.Number), Number(m.Index), Number(m.Revision),
        Number(m.CompactedAndOne) + CompactedRevision.None, Number(m.AuthVersion))
    {
        DeduplicationCheckpointIndex = Number(m.SealIndex), JournalsCompacted = Number(m.JournalsCompacted),
        Level = int.CreateSaturating(m.FeatureLevel),
    };

    private static DigestReply FromWire(Wire.DigestReply m) =>
        new(Number(m.Number), m.IsKnown && m.Format == ContentDigest.Format ? m.Hash : null);

    private static T Parse<T>(MessageParser<T> parser, ReadOnlySpan<byte> bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new MalformedMessageException(e.Message);
        }
    }

    /// <summary>
    /// Limits a message's fields before parsing, because the generated parser allocates for each repeated field, and copies the content of
    /// a oneof field each time that field is repeated. The message may have <paramref name="otherFields"/> besides the counted items.
    /// </summary>
    private static ReadOnlySpan<byte> Limit(ReadOnlySpan<byte> message, int maxCount, string items, int otherFields = 0) =>
        WireReader.ExceedsFieldCount(message, maxCount + otherFields)
            ? throw new MalformedMessageException($"it has more than {maxCount} {items}")
            : message;

    /// <summary>Converts a received counter, and rejects one that is out of range.</summary>
    public static long Number(ulong value) =>
        value < NumberLimit ? (long)value : throw new MalformedMessageException($"the number {value} is negative or out of range");

    /// <summary>
    /// Converts a received enum value, and rejects one above <paramref name="last"/>, the highest value that this release knows.
    /// </summary>
    public static T ToEnum<T>(int value, T last)
        where T : struct, Enum =>
        (uint)value <= (uint)Unsafe.BitCast<T, int>(last)
            ? Unsafe.BitCast<int, T>(value)
            : throw new MalformedMessageException($"the {typeof(T).Name} {value} is unknown");

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => bytes.IsEmpty ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(bytes);

    private static ArgumentException UnsendableError(object message) =>
        new($"A {message.GetType().Name} cannot be sent to other nodes.", nameof(message));

    private static DiskLimit ToDiskLimit(Wire.DiskLimit limit) => new(Number(limit.Bytes))
    {
        KeyQuotaBytes = Number(limit.KeyQuota), StoreQuotaBytes = Number(limit.StoreQuota), WholeBytes = Number(limit.WholeBytes),
        Version = limit.Version.Length <= PeerSummary.MaxVersionLength ? limit.Version : "", ClockMs = Number(limit.ClockMs),
    };
}
