using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Appends.Changes;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The answer of a <see cref="JournalChange"/>. Only the first one can have changed anything.</summary>
internal enum ChangeResult : byte
{
    Done = 0,

    /// <summary>The record or the share is not the one that the sender has read.</summary>
    Outdated = 1,

    /// <summary>This cluster's map gives the slice to another one.</summary>
    OtherCluster = 2,

    /// <summary>No snapshot replaces the events of a delete.</summary>
    NoSnapshot = 3,

    /// <summary>The journal can have no further projection.</summary>
    TooManySlots = 4,

    /// <summary>The copies for projections do not fit. It is sent as a refusal, which clients of all releases understand.</summary>
    NoRoom = 5,
}

/// <summary>One kind of <see cref="JournalChange"/>.</summary>
internal interface IJournalStep
{
    /// <summary>Writes the number of the kind, which is stored in the log, and then the fields.</summary>
    void WriteTo(PackedWriter request);

    /// <exception cref="InvalidDataException">A stored value is damaged. All are read before the first change.</exception>
    ChangeResult Apply(ChangeScope scope);
}

/// <summary>
/// <see cref="CommandKind.ChangeJournal"/>: changes the record of an id, or what a cluster knows about such records. A transaction could
/// not do that, because it would compete with the id's appends, and a full store would refuse it. Each step can be repeated.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="ShareId">The <see cref="JournalCluster.Id"/> that the sender expects here. Zero if it knows no map.</param>
/// <param name="Step">The change.</param>
internal sealed record JournalChange(PersistenceKeys Keys, long ShareId, IJournalStep Step)
{
    private const int FailedPrecondition = 9;

    private static readonly Refusal s_noRoom = new(
        FailedPrecondition,
        "actorquorum: projections still need these events, and the store has no room for their copies; see `aq journal projections`, "
        + "let them catch up or remove them, and delete again");

    /// <summary>How much the copies for projections may grow the store. The leader decides, because quotas are not in the state.</summary>
    public long RoomBytes { get; private init; } = long.MaxValue;

    /// <inheritdoc cref="MapChange.RaftId"/>
    public long RaftId { get; private init; }

    public bool IsForProjection => Step is SlotChange or SlotRelease;

    /// <summary>Returns null if the request is malformed.</summary>
    public static JournalChange? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var raftId = reader.FixedNumber();
            var roomBytes = reader.FixedNumber() is < 0 and var inverted ? ~inverted : long.MaxValue;
            var prefix = reader.Text();
            var shareId = reader.FixedNumber();
            IJournalStep step = reader.Number() switch
            {
                IdArrival.Kind => IdArrival.Read(ref reader, request),
                IdDelete.Kind => IdDelete.Read(ref reader, request, prefix),
                IdRelease.Kind => IdRelease.Read(ref reader, request),
                IdErasure.Kind => IdErasure.Read(ref reader, request),
                Settlement.Kind => Settlement.Read(ref reader),
                Separation.Kind => Separation.Read(ref reader),
                SlotChange.Kind => SlotChange.Read(ref reader, request),
                SlotRelease.Kind => SlotRelease.Read(ref reader, request),
                _ => throw reader.Damaged(),
            };
            return reader.IsAtEnd && PersistenceKeys.IsName(prefix)
                ? new(new(prefix), shareId, step) { RaftId = raftId, RoomBytes = roomBytes }
                : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Returns a copy of a command with <see cref="RoomBytes"/> in place of the leader's time, which no step reads.</summary>
    public static ReadOnlyMemory<byte> StampRoom(ReadOnlyMemory<byte> command, long roomBytes)
    {
        if (!Command.TryDecode(command, out _, out var request) || request.Length <= 2 * sizeof(long)) return command;
        command.Span.Overlaps(request.Span, out var start);
        var copy = command.ToArray();
        BinaryPrimitives.WriteInt64BigEndian(copy.AsSpan(start + 1 + sizeof(long)), ~roomBytes);
        return copy;
    }

    public PackedWriter Encode()
    {
        var request = new PackedWriter().FixedNumber(0).FixedNumber(0).Text(Keys.Prefix).FixedNumber(ShareId);
        Step.WriteTo(request);
        return request;
    }

    /// <inheritdoc cref="IJournalStep.Apply"/>
    public WriteOutcome Apply(IKeyIndex index, long revision, bool hasProjections)
    {
        var scope = new ChangeScope(index, Keys, revision, JournalShare.Find(index, Keys.Share.Span), RaftId)
        {
            HasProjections = hasProjections, RoomBytes = RoomBytes,
        };
        var isMeant = (scope.Share?.Id ?? 0) == ShareId && !scope.IsRestored;
        if (!isMeant && Step is not Separation) return new(ShareGuard.Misrouted);
        var result = Step.Apply(scope);
        if (result == ChangeResult.NoRoom) return new(s_noRoom);
        byte[] answer = [(byte)result];
        return new(null, new(answer.Length, answer), scope.HasChanged);
    }
}
