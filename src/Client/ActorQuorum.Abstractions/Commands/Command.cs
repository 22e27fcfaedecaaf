using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;

namespace ActorQuorum.Commands;

/// <summary>
/// The kind of a command (a write that is replicated through the Raft log) or a query (a read). Each member's comment names its payload.
/// The numbers are stored in the log and sent between nodes, so they must never change.
/// </summary>
/// <remarks>Several kinds belong to journals, which are Akka.Persistence event stores kept in the key-value store.</remarks>
internal enum CommandKind : byte
{
    /// <summary>A command: etcd's PutRequest.</summary>
    Put = 1,

    /// <summary>A command: etcd's DeleteRangeRequest.</summary>
    DeleteRange = 2,

    /// <summary>A query: etcd's RangeRequest.</summary>
    Range = 3,

    /// <summary>A command, or a query if it is read-only: etcd's TxnRequest.</summary>
    Txn = 4,

    /// <summary>A command: etcd's CompactionRequest.</summary>
    Compact = 5,

    /// <summary>A command: the name of a processor (an application's command handler that runs on the leader) and its input.</summary>
    Process = 6,

    /// <summary>A command: etcd's LeaseGrantRequest with an id.</summary>
    LeaseGrant = 7,

    /// <summary>A command: etcd's LeaseRevokeRequest.</summary>
    LeaseRevoke = 8,

    /// <summary>A command proposed by the leader: the ids of expired leases.</summary>
    LeasesExpired = 9,

    /// <summary>A command: a change to users, roles or permissions, or to whether authentication is enabled.</summary>
    Auth = 10,

    /// <summary>A command, or a query if it only lists alarms: etcd's AlarmRequest.</summary>
    Alarm = 11,

    /// <summary>A command proposed by the leader: etcd's AlarmRequest, for an alarm that is raised and cleared automatically.</summary>
    ClusterAlarm = 12,

    /// <summary>
    /// A command that advances the revision past any that a former cluster may have issued. It is written into the log by a restore, and by
    /// the operator commands that rebuild a cluster from one member (<c>aq solo</c> and <c>aq recover</c>).
    /// </summary>
    SkipRevisions = 13,

    /// <summary>A command proposed by the leader: a checkpoint of the leases' remaining TTLs, for use by later leaders.</summary>
    LeaseTimes = 14,

    /// <summary>A command proposed by the leader: which write sessions and idempotency keys have expired.</summary>
    ForgetWrites = 15,

    /// <summary>An operator's command: discards values of which no member has an intact copy.</summary>
    GiveUpValues = 16,

    /// <summary>A command: appends the events of many persistence IDs to one journal.</summary>
    Append = 17,

    /// <summary>A command proposed by the leader: etcd's CompactionRequest, for the keys of all journals.</summary>
    CompactJournals = 18,

    /// <summary>A command: deletes stored event records of one persistence ID, and their index entries.</summary>
    DeleteEvents = 19,

    /// <summary>A query that only the leader can answer: etcd's LeaseKeepAliveRequest.</summary>
    LeaseKeepAlive = 20,

    /// <summary>A query that only the leader can answer: etcd's LeaseTimeToLiveRequest, without the keys.</summary>
    LeaseTimeToLive = 21,

    /// <summary>A query for the keys of a lease: etcd's LeaseTimeToLiveRequest.</summary>
    LeaseKeys = 22,

    /// <summary>A query for all leases: etcd's LeaseLeasesRequest.</summary>
    Leases = 23,

    /// <summary>A query that only checks whether the caller may renew a lease: etcd's LeaseKeepAliveRequest.</summary>
    LeaseAccess = 24,

    /// <summary>A command: deletes the first events from a stored record that holds several events.</summary>
    TrimEvents = 25,

    /// <summary>
    /// A command proposed by the leader: etcd's CompactionRequest with the current compaction revision, to compact one revision further.
    /// </summary>
    CompactPast = 26,

    /// <summary>A command: several callers' puts that a node has batched. Each put gets its own revision.</summary>
    PutBatch = 27,

    /// <summary>A command: sets which slices (hash partitions) of a sharded journal this cluster owns.</summary>
    MapJournal = 28,

    /// <summary>A command: removes the deleted keys of all journals from the members' files.</summary>
    PurgeJournal = 29,

    /// <summary>A query for a hash of the keys at a revision: etcd's HashKVRequest.</summary>
    HashKV = 30,

    /// <summary>
    /// A command for a journal that is sharded over several clusters. It records that events in one cluster were deleted because a snapshot
    /// in another cluster covered them. If a restore later loses that snapshot, the actor's recovery sees the record and detects the gap.
    /// </summary>
    NoteDelete = 31,

    /// <summary>A command: changes a journal's metadata, such as a persistence ID's record or a projection's position.</summary>
    ChangeJournal = 32,

    /// <summary>
    /// A command proposed by the leader: a batch of processor calls, with the writes and results that their handlers produced.
    /// </summary>
    Outcomes = 33,
}

/// <summary>
/// Encodes and decodes the commands and queries of the key-value state machine, as they are stored in the Raft log and sent between nodes.
/// </summary>
/// <remarks>
/// The layout is a format byte (which identifies the <see cref="CallerKind"/>), a <see cref="CommandKind"/> byte, the user (if any), and
/// the etcd request exactly as the client sent it.
/// </remarks>
internal static class Command
{
    /// <summary>The size of the format and kind bytes. A request buffer must reserve this much space before the client's message.</summary>
    public const int PrefixBytes = 2;

    private const byte AnonymousFormat = 1;
    private const byte UserFormat = 2;
    private const byte ProcessFormat = 3;
    private const int UserHeaderBytes = sizeof(int) + sizeof(long);

    /// <summary>Writes the prefix into the <see cref="PrefixBytes"/> reserved in front of the message.</summary>
    public static ReadOnlyMemory<byte> AddPrefix(byte[] buffer, CommandKind kind, in Caller caller = default) =>
        Prepend(buffer.AsMemory(PrefixBytes), kind, caller);

    /// <summary>
    /// Writes the prefix into the free bytes before the message (see <see cref="Headroom"/>). The prefix is longer if it includes a user
    /// name.
    /// </summary>
    public static ReadOnlyMemory<byte> Prepend(ReadOnlyMemory<byte> message, CommandKind kind, in Caller caller)
    {
        if (caller.Kind == CallerKind.User) return PrependUser(message, kind, caller);
        var command = Headroom.Extend(message, PrefixBytes);
        var header = command.Span;
        header[0] = caller.Kind == CallerKind.Process ? ProcessFormat : AnonymousFormat;
        header[1] = (byte)kind;
        return command;
    }

    public static ReadOnlyMemory<byte> Encode(CommandKind kind, IMessage request, in Caller caller = default)
    {
        var buffer = new byte[PrefixBytes + request.CalculateSize()];
        request.WriteTo(buffer.AsSpan(PrefixBytes));
        return AddPrefix(buffer, kind, caller);
    }

    public static ReadOnlyMemory<byte> Encode(CommandKind kind, ReadOnlySpan<byte> request, in Caller caller) =>
        AddPrefix([0, 0, .. request], kind, caller);

    /// <summary>Whether only the leader can serve a query, because no other node knows the remaining TTL of a lease.</summary>
    public static bool IsForLeader(ReadOnlyMemory<byte> query) =>
        query.Length >= PrefixBytes && (CommandKind)query.Span[1] is CommandKind.LeaseKeepAlive or CommandKind.LeaseTimeToLive;

    /// <summary>Whether a query renews a lease, or checks the permission to do so.</summary>
    public static bool IsForRenewal(ReadOnlyMemory<byte> query) =>
        query.Length >= PrefixBytes && (CommandKind)query.Span[1] is CommandKind.LeaseKeepAlive or CommandKind.LeaseAccess;

    public static bool IsForJournal(CommandKind kind) => kind is CommandKind.Append or CommandKind.DeleteEvents or CommandKind.TrimEvents
        or CommandKind.MapJournal or CommandKind.PurgeJournal or CommandKind.NoteDelete or CommandKind.ChangeJournal;

    public static bool IsTxn(ReadOnlyMemory<byte> command) =>
        command.Length >= PrefixBytes && (CommandKind)command.Span[1] == CommandKind.Txn;

    public static bool TryDecode(ReadOnlyMemory<byte> command, out CommandKind kind, out ReadOnlyMemory<byte> request) =>
        TryDecode(command, out kind, out request, out _);

    /// <summary>
    /// Splits a command into its parts, skipping its <see cref="WriteEnvelope"/> if it has one. Returns false if the prefix is malformed or
    /// unknown.
    /// </summary>
    public static bool TryDecode(ReadOnlyMemory<byte> command, out CommandKind kind, out ReadOnlyMemory<byte> request, out Caller caller)
    {
        (kind, request, caller) = (default, default, default);

        // A higher format byte starts an envelope, which holds the headers that deduplicate retries.
        if (command.Span is [> ProcessFormat, ..]) WriteEnvelope.Open(command, out command);
        if (command.Length < PrefixBytes) return false;
        kind = (CommandKind)command.Span[1];
        request = command[PrefixBytes..];
        switch (command.Span[0])
        {
            case AnonymousFormat:
                return true;
            case ProcessFormat:
                caller = Caller.Process;
                return true;
            case UserFormat:
                return TryReadUser(ref request, out caller);
            default:
                return false;
        }
    }

    /// <remarks>The kind byte is followed by the name's length (4 bytes), the credential revision (8 bytes) and the name.</remarks>
    private static Memory<byte> PrependUser(ReadOnlyMemory<byte> message, CommandKind kind, in Caller caller)
    {
        var nameBytes = Encoding.UTF8.GetByteCount(caller.User!);
        var command = Headroom.Extend(message, PrefixBytes + UserHeaderBytes + nameBytes);
        var header = command.Span;
        header[0] = UserFormat;
        header[1] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(header[PrefixBytes..], nameBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header[(PrefixBytes + sizeof(int))..], caller.CredentialRevision);
        Encoding.UTF8.GetBytes(caller.User!, header[(PrefixBytes + UserHeaderBytes)..]);
        return command;
    }

    private static bool TryReadUser(ref ReadOnlyMemory<byte> rest, out Caller caller)
    {
        caller = default;
        if (rest.Length < UserHeaderBytes) return false;
        var nameBytes = BinaryPrimitives.ReadInt32LittleEndian(rest.Span);
        if ((uint)nameBytes > (uint)(rest.Length - UserHeaderBytes)) return false;
        var name = Encoding.UTF8.GetString(rest.Span.Slice(UserHeaderBytes, nameBytes));
        caller = new(CallerKind.User, name, BinaryPrimitives.ReadInt64LittleEndian(rest.Span[sizeof(int)..]));
        rest = rest[(UserHeaderBytes + nameBytes)..];
        return true;
    }
}
