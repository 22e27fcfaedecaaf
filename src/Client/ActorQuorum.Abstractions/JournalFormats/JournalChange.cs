using System.Buffers.Binary;
using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>The result of a <see cref="JournalChange"/>. Nothing has changed unless it is <see cref="Done"/>.</summary>
internal enum ChangeResult : byte
{
    Done = 0,

    /// <summary>The stored state has changed since the sender read it.</summary>
    Outdated = 1,

    /// <summary>The persistence ID belongs to another cluster.</summary>
    OtherCluster = 2,

    /// <summary>The snapshot that should replace the deleted events does not exist.</summary>
    NoSnapshot = 3,

    /// <summary>The journal already has the maximum number of projections.</summary>
    TooManySlots = 4,

    /// <summary>
    /// There is no space to keep copies of the events for projections. This is sent as a rejection, which clients of all releases
    /// understand.
    /// </summary>
    NoSpace = 5,
}

/// <summary>One operation that a <see cref="JournalChange"/> can carry.</summary>
internal interface IJournalStep
{
    /// <summary>Writes the number of the kind, which is stored in the log, and then the fields.</summary>
    void WriteTo(PackedWriter request);
}

/// <summary>
/// The request of <see cref="CommandKind.ChangeJournal"/>, which applies one idempotent step to the metadata of an Akka.Persistence
/// journal: a persistence ID's metadata (<see cref="IdRecord"/>), the cluster's assignment in a sharded journal
/// (<see cref="SliceAssignment"/>) or a projection's position (<c>ProjectionSlot</c>). A transaction is not used, because it would
/// conflict with concurrent appends, and a full store would reject it.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="ShareId">
/// The <see cref="JournalCluster.Id"/> that the sender expects this cluster to have, or zero if the sender has no <see cref="JournalMap"/>.
/// </param>
/// <param name="Step">The change.</param>
internal sealed record JournalChange(PersistenceKeys Keys, long ShareId, IJournalStep Step)
{
    /// <summary>
    /// How much the events kept for projections may grow the store. The leader sets it, because quotas are not part of the replicated
    /// state.
    /// </summary>
    public long AvailableBytes { get; private init; } = long.MaxValue;

    /// <inheritdoc cref="MapChange.RaftId"/>
    public long RaftId { get; private init; }

    /// <summary>Returns null if the request is malformed.</summary>
    public static JournalChange? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<JournalChange>(request, static (ref reader) =>
    {
        var raftId = reader.FixedNumber();

        // StampAvailableBytes stores the limit as its bitwise complement, which is negative. Any other value means that there is no limit.
        var availableBytes = reader.FixedNumber() is < 0 and var inverted ? ~inverted : long.MaxValue;
        var keys = reader.Keys();
        var shareId = reader.FixedNumber();
        IJournalStep step = reader.Number() switch
        {
            StoreIdRecordStep.Kind => StoreIdRecordStep.Read(ref reader),
            DeleteEventsStep.Kind => DeleteEventsStep.Read(ref reader, keys.Prefix),
            ReleaseDependenciesStep.Kind => ReleaseDependenciesStep.Read(ref reader),
            BeginErasureStep.Kind => BeginErasureStep.Read(ref reader),
            SettleSlicesStep.Kind => SettleSlicesStep.Read(ref reader),
            DetachRestoredClusterStep.Kind => DetachRestoredClusterStep.Read(ref reader),
            UpdateSlotStep.Kind => UpdateSlotStep.Read(ref reader),
            ReleaseRetainedEventsStep.Kind => ReleaseRetainedEventsStep.Read(ref reader),
            AnnounceErasureStep.Kind => AnnounceErasureStep.Read(ref reader),
            AwaitRepairStep.Kind => AwaitRepairStep.Read(ref reader),
            _ => throw reader.Corrupt(),
        };
        return new(keys, shareId, step) { RaftId = raftId, AvailableBytes = availableBytes };
    });

    /// <summary>
    /// Returns a copy of a command with <see cref="AvailableBytes"/> filled in. The request's second field normally holds the leader's
    /// time, which no step reads. This method overwrites it with the bitwise complement of the size, which is negative and so cannot be
    /// mistaken for a time.
    /// </summary>
    public static ReadOnlyMemory<byte> StampAvailableBytes(ReadOnlyMemory<byte> command, long availableBytes)
    {
        if (!Command.TryDecode(command, out _, out var request) || request.Length <= 2 * sizeof(long)) return command;
        command.Span.Overlaps(request.Span, out var start);
        var copy = command.ToArray();
        BinaryPrimitives.WriteInt64BigEndian(copy.AsSpan(start + 1 + sizeof(long)), ~availableBytes);
        return copy;
    }

    public PackedWriter Encode()
    {
        // The two zeros reserve space for RaftId and AvailableBytes, which the leader fills in.
        var request = new PackedWriter().FixedNumber(0).FixedNumber(0).Text(Keys.Prefix).FixedNumber(ShareId);
        Step.WriteTo(request);
        return request;
    }
}
