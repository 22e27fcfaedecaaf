using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>An alarm that is active for one member or for the whole cluster.</summary>
/// <param name="Type">The kind of the alarm.</param>
/// <param name="MemberId">The member with the problem, or 0.</param>
internal readonly record struct ActiveAlarm(AlarmType Type, ulong MemberId) : IComparable<ActiveAlarm>
{
    /// <inheritdoc/>
    public int CompareTo(ActiveAlarm other) => (Type, MemberId).CompareTo((other.Type, other.MemberId));
}

/// <summary>
/// etcd's alarms, which restrict the requests that the whole cluster accepts.
/// </summary>
/// <param name="Activated">Alarms activated by clients. They remain until a client deactivates them.</param>
/// <param name="Raised">Alarms raised by the cluster. They are cleared automatically once the cause is resolved.</param>
internal sealed record AlarmSet(ImmutableSortedSet<ActiveAlarm> Activated, ImmutableSortedSet<ActiveAlarm> Raised)
{
    // Clients can activate alarms for arbitrary member ids, so the set needs a limit.
    private const int MaxAlarms = 1000;

    /// <summary>
    /// Raised when the members' states differ and the corrupt member cannot be identified. An alarm raised for a specific member does
    /// not restrict requests, because that member repairs itself.
    /// </summary>
    private static readonly ActiveAlarm s_unattributedCorruption = new(AlarmType.Corrupt, 0);

    private static readonly Rejection s_noSpace = new(GrpcCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded");
    private static readonly Rejection s_corrupt = new(GrpcCode.DataLoss, "etcdserver: corrupt cluster");
    private static readonly Rejection s_tooMany =
        new(GrpcCode.ResourceExhausted, $"actorquorum: {MaxAlarms} alarms are active; deactivate some of them first");

    public static AlarmSet None { get; } = new([], []);

    public bool IsEmpty => Activated.IsEmpty && Raised.IsEmpty;

    public bool HasNoSpace => !IsEmpty && All.Any(alarm => alarm.Type == AlarmType.Nospace);

    private IEnumerable<ActiveAlarm> All => Activated.Union(Raised);

    public static AlarmSet ReadFrom(ISnapshotSource source)
    {
        var stored = StoredAlarms.Parser.ParseOrNull(source.ReadSized("the list of alarms"))
            ?? throw source.CorruptionError("its list of alarms cannot be decoded");
        return new([.. stored.Activated.Select(Restore)], [.. stored.Raised.Select(Restore)]);
    }

    public void WriteTo(ISnapshotSink sink) => sink.WriteSized(Encode());

    /// <summary>Encodes the alarms deterministically: equal sets produce identical bytes.</summary>
    public byte[] Encode() => new StoredAlarms { Activated = { Activated.Select(Store) }, Raised = { Raised.Select(Store) } }.ToByteArray();

    /// <summary>
    /// Returns a rejection if an alarm blocks the request, and otherwise null. Administrative requests and those that free space are always
    /// permitted. A CORRUPT alarm blocks all others, and a NOSPACE alarm blocks those that need space.
    /// </summary>
    public Rejection? Restrict(CommandKind kind, ReadOnlyMemory<byte> request)
    {
        if (IsEmpty || kind is CommandKind.Alarm or CommandKind.ClusterAlarm or CommandKind.Auth or CommandKind.HashKV
            or CommandKind.DeleteRange or CommandKind.Compact or CommandKind.LeaseRevoke or CommandKind.LeasesExpired
            or CommandKind.SkipRevisions or CommandKind.LeaseTimes or CommandKind.ForgetWrites or CommandKind.GiveUpValues
            or CommandKind.CompactJournals or CommandKind.CompactPast or CommandKind.DeleteEvents or CommandKind.TrimEvents
            or CommandKind.PurgeJournal or CommandKind.NoteDelete or CommandKind.ChangeJournal) return null;
        if (Activated.Any(alarm => alarm.Type == AlarmType.Corrupt) || Raised.Contains(s_unattributedCorruption)) return s_corrupt;
        return HasNoSpace && RequestCost.NeedsSpace(kind, request) ? s_noSpace : null;
    }

    /// <summary>Applies etcd's AlarmRequest and returns the new set. The response lists the requested or changed alarms.</summary>
    public AlarmSet Apply(ReadOnlyMemory<byte> request, bool isFromCluster, out byte[] response, out Rejection? rejection)
    {
        (response, rejection) = ([], null);
        if (AlarmRequest.Parser.WithDiscardUnknownFields(true).ParseOrNull(request.Span) is not { } parsed)
        {
            rejection = Rejection.MalformedMessage;
            return this;
        }

        var alarm = new ActiveAlarm(parsed.Alarm, parsed.MemberID);
        switch (parsed.Action)
        {
            case AlarmRequest.Types.AlarmAction.Get:
                response = EncodeResponse(All.Where(active => parsed.Alarm is AlarmType.None || active.Type == parsed.Alarm));
                return this;
            case AlarmRequest.Types.AlarmAction.Activate when parsed.Alarm is AlarmType.Nospace or AlarmType.Corrupt:
                rejection = Activated.Count + Raised.Count < MaxAlarms ? null : s_tooMany;
                response = EncodeResponse([alarm]);
                return rejection is not null ? this
                    : isFromCluster ? this with { Raised = Raised.Add(alarm) }
                    : this with { Activated = Activated.Add(alarm) };
            case AlarmRequest.Types.AlarmAction.Deactivate when Activated.Contains(alarm) || Raised.Contains(alarm):
                // A client can also clear an alarm that the cluster raised. If the cause persists, the cluster raises it again.
                response = EncodeResponse([alarm]);
                return new(isFromCluster ? Activated : Activated.Remove(alarm), Raised.Remove(alarm));
            default:
                return this;
        }
    }

    private static byte[] EncodeResponse(IEnumerable<ActiveAlarm> alarms) => new AlarmResponse
    {
        Alarms = { alarms.Select(alarm => new AlarmMember { Alarm = alarm.Type, MemberID = alarm.MemberId }) },
    }.ToByteArray();

    private static StoredAlarm Store(ActiveAlarm alarm) => new() { MemberId = alarm.MemberId, Type = (int)alarm.Type };

    private static ActiveAlarm Restore(StoredAlarm alarm) => new((AlarmType)alarm.Type, alarm.MemberId);
}
