using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Journal.Changes;
using ActorQuorum.StateMachine.Journal.Slots;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>Why a projection is stopped. The numeric values are stored, and must not change.</summary>
internal enum Halt
{
    None = 0,
    ByOperator = 1,
    AfterImport = 2,
    Removed = 3,
}

/// <summary>
/// Why a read model may be wrong although its projection keeps running. The numeric values are stored, and must not change.
/// </summary>
[Flags]
internal enum Defects
{
    None = 0,
    ChangedQuery = 1,
    MissedErasedEvents = 2,
    PossiblyRepeatedEvents = 4,
}

/// <summary>
/// An erased event whose only remaining copy is in a batch that a projection is processing, with the lease of the process that runs the
/// batch.
/// </summary>
internal readonly record struct ErasedInFlightEvent(long Lease, long Offset);

/// <summary>
/// The state that one cluster of a journal stores about a projection (a handler that builds a read model from the events), updated by
/// compare-and-swap.
/// </summary>
/// <remarks>
/// A projection's offsets can be in an external store that the operator's tools cannot reach, so this key is the channel between them. The
/// application reports its position and errors here. An operator leaves an order here (a command such as resuming from another position),
/// which the application carries out. The slot tells the cluster which deleted events to retain until the projection has processed them.
/// </remarks>
internal sealed record ProjectionRegistration(JournalPart Part, string Name, ProjectionSlot Slot)
{
    private const int MaxAttempts = 100;

    public Halt Halt { get; init; }

    /// <summary>The error that the application last reported, or empty.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Whether the application last reported that none of the projection's workers is running.</summary>
    public bool IsIdle { get; init; }

    /// <summary>The random ID of the operator's last order.</summary>
    public long Order { get; init; }

    /// <summary>
    /// Nonzero while an order is pending. The value is the Raft cluster ID at the time of the order, so it differs from
    /// <see cref="RaftId"/> after a restore.
    /// </summary>
    public long OrderedIn { get; init; }

    /// <summary>The position that the order moves the projection to, or null to continue from the current one.</summary>
    public JournalPosition? Target { get; init; }

    /// <summary>The value of <see cref="SlotCounters.Losses"/> at the last order, or -1 if an import has found a gap.</summary>
    public long AcceptedLosses { get; init; }

    /// <summary>
    /// The Raft cluster ID (or zero) and the value of <see cref="SlotCounters.Erasures"/> when the read model was started.
    /// </summary>
    public (long RaftId, long Erasures) Origin { get; init; }

    /// <summary>The offsets of the events that are skipped instead of being passed to the handler.</summary>
    public IReadOnlyList<long> Skipped { get; init; } = [];

    /// <summary>
    /// The ID of the Raft cluster that stores the offsets. It is zero until the application reports, and after the projection is removed.
    /// </summary>
    public long OffsetsIn { get; init; }

    /// <summary>
    /// Incremented before and after an erasure deletes retained events that the projection still needs. Setting a new position resets it.
    /// </summary>
    public long RetainedErasures { get; init; }

    /// <summary>The known defects, which remain until an operator rebuilds or accepts the read model.</summary>
    public Defects Defects { get; init; }

    /// <summary>
    /// The erased events in running batches. Each causes <see cref="Defects.MissedErasedEvents"/> if its lease expires before the batch is
    /// committed.
    /// </summary>
    public IReadOnlyList<ErasedInFlightEvent> ErasedInBatches { get; init; } = [];

    /// <summary>
    /// The counters that the cluster maintains itself: the retained bytes, the erasures, and the losses (deleted events that could not be
    /// retained).
    /// </summary>
    public SlotCounters Counters { get; private init; }

    /// <summary>The revision at which the registration was last modified, or zero if the projection is not registered.</summary>
    public long ModifiedAt { get; private init; }

    /// <summary>The ID of the Raft cluster that this registration was read from.</summary>
    public long RaftId { get; private init; }

    public SlotKeys Keys => new(Part.Keys, KeyName.Of(Name));

    public bool Exists => ModifiedAt != 0;

    public bool HasOrder => OrderedIn != 0;

    /// <summary>
    /// Whether a worker may still be running. A projection with a pending order counts as not working, and so does a stopped one unless it
    /// has a <see cref="Problem"/>. The stop clears that text, so a new one must come from an application whose worker has not stopped yet.
    /// </summary>
    public bool MayBeWorking => Exists && !IsIdle && !HasOrder && (Halt == Halt.None || Problem.Length > 0);

    /// <summary>Whether the projection has missed deleted events since an operator last accepted such losses.</summary>
    public bool HasGap => Counters.Losses > AcceptedLosses;

    /// <summary>
    /// Whether the read model may contain events that the journal has lost to a restore or an erasure, so that an import could deliver them
    /// again.
    /// </summary>
    public bool MayContainLostEvents => Origin != (RaftId, Counters.Erasures);

    public static Task<ProjectionRegistration> ReadAsync(JournalPart part, string name, CancellationToken cancellationToken) =>
        ReadAsync(part, new(part.Unqueued), name, cancellationToken);

    public static async Task<ProjectionRegistration> ReadAsync(
        JournalPart part, StoreReader reader, string name, CancellationToken cancellationToken)
    {
        var keys = new SlotKeys(part.Keys, KeyName.Of(name));
        var slotAndCounters = StoreReader.Request(PersistenceKeys.WithPrefix(keys.Slot), limit: 2);
        var (found, _) = await reader.RangeAsync(slotAndCounters, cancellationToken).AnyContext();
        var counters = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Counters) ?? new();
        var registration = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Slot) is { } stored
            ? Decode(part, name, stored)
            : new(part, name, new(Tag: null, MaxKeptBytes: 0, ProjectionSlot.At(0)));
        return registration with { Counters = SlotCounters.Decode(counters.Key.Span, counters.Value.Span), RaftId = part.GetRaftId(found) };
    }

    public static async Task<List<string>> ListNamesAsync(JournalPart part, CancellationToken cancellationToken)
    {
        // Each projection has two keys: its slot and its counters.
        var request = StoreReader.Request(SlotKeys.GetAll(part.Keys), 2 * ProjectionSlot.MaxPerJournal);
        request.KeysOnly = true;
        var (found, _) = await part.Unqueued.RangeAsync(request, cancellationToken).AnyContext();
        return [.. found.Kvs.Select(entry => SlotKeys.FromKey(part.Keys, entry.Key.Span)?.Name.Text).OfType<string>()];
    }

    /// <summary>Returns the registrations of a cluster, without those that are removed or corrupt.</summary>
    public static async Task<List<ProjectionRegistration>> ListAsync(JournalPart part, CancellationToken cancellationToken)
    {
        List<ProjectionRegistration> all = [];
        foreach (var name in await ListNamesAsync(part, cancellationToken).AnyContext())
        {
            try
            {
                all.Add(await ReadAsync(part, name, cancellationToken).AnyContext());
            }
            catch (InvalidDataException)
            {
                // Skip it. The affected projection reports the corruption itself.
            }
        }

        return all.FindAll(stored => stored.Slot.MaxKeptBytes > 0);
    }

    public static async Task ChangeAsync(
        JournalPart part, string name, Func<ProjectionRegistration, ProjectionRegistration> change, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var stored = await ReadAsync(part, name, cancellationToken).AnyContext();
            if (await stored.TryReplaceAsync(change(stored), cancellationToken).AnyContext()) return;
        }

        throw new QuorumException(QuorumError.Overloaded, $"concurrent changes keep conflicting on the projection '{name}'. Try again");
    }

    /// <summary>
    /// Copies all registrations to a new cluster, so that it retains deleted events from the start, even for projections that are not
    /// running.
    /// </summary>
    public static async Task CopyAllAsync(JournalPart from, JournalPart to, CancellationToken cancellationToken)
    {
        foreach (var name in await ListNamesAsync(from, cancellationToken).AnyContext())
        {
            var source = await ReadAsync(from, name, cancellationToken).AnyContext();
            await ChangeAsync(to, name, Copy, cancellationToken).AnyContext();

            ProjectionRegistration Copy(ProjectionRegistration stored) => stored.Exists ? stored : stored with
            {
                Slot = source.Slot with { Positions = ProjectionSlot.At(0) }, Halt = source.Halt, Order = source.Order,
                Origin = (stored.RaftId, 0), OffsetsIn = source.OffsetsIn,
            };
        }
    }

    /// <summary>Removes the erased events whose batches have ended, and records a defect unless those batches were committed.</summary>
    public ProjectionRegistration ResolveErasedEvents(Func<ErasedInFlightEvent, bool> hasEnded, bool isCommitted) => this with
    {
        ErasedInBatches = [.. ErasedInBatches.Where(erased => !hasEnded(erased))],
        Defects = !isCommitted && ErasedInBatches.Any(hasEnded) ? Defects | Defects.MissedErasedEvents : Defects,
    };

    /// <summary>
    /// Stores <paramref name="next"/> with compare-and-swap, unless it is unchanged. Returns false if the registration was modified since
    /// it was read.
    /// </summary>
    public async Task<bool> TryReplaceAsync(ProjectionRegistration next, CancellationToken cancellationToken)
    {
        var value = next.Encode();
        if (value.AsSpan().SequenceEqual(Encode())) return true;
        return await Part.TryChangeAsync(new UpdateSlotStep(Keys.Name, ModifiedAt, value), cancellationToken).AnyContext() switch
        {
            null => throw new QuorumException(
                QuorumError.UpgradeNeeded, $"cluster '{Part.Name}' cannot register projections. Run version 0.12 on all its members"),
            ChangeResult.TooManySlots => throw new QuorumException(
                QuorumError.Refused, $"a journal can have at most {ProjectionSlot.MaxPerJournal} projections. Reuse a removed one's name"),
            var result => result == ChangeResult.Done,
        };
    }

    private static ProjectionRegistration Decode(JournalPart part, string name, KeyValue stored)
    {
        var reader = new PackedReader(stored);
        var registration = new ProjectionRegistration(part, name, ProjectionSlot.Read(ref reader))
        {
            Halt = (Halt)reader.Number(), Problem = reader.Text(), IsIdle = reader.Number() != 0,
            Order = reader.Number(), OrderedIn = reader.Number(), Target = JournalPosition.Parse(reader.Text()),
            AcceptedLosses = reader.Number(), Origin = (reader.Number(), reader.Number()), ModifiedAt = stored.ModRevision,
        };
        var skipped = new long[reader.Count()];
        for (var i = 0; i < skipped.Length; i++) skipped[i] = reader.Number();

        // A value from an older release lacks the following fields.
        if (!reader.IsAtEnd) registration = registration with { OffsetsIn = reader.Number(), RetainedErasures = reader.Number() };
        if (!reader.IsAtEnd) registration = registration with { Defects = (Defects)reader.Number() };
        var erased = new ErasedInFlightEvent[reader.IsAtEnd ? 0 : reader.Count()];
        for (var i = 0; i < erased.Length; i++) erased[i] = new(reader.Number(), reader.Number());
        return registration with { Skipped = skipped, ErasedInBatches = erased };
    }

    private byte[] Encode()
    {
        var writer = Slot.WriteTo(new()).Number((int)Halt).Text(Problem).Number(IsIdle ? 1 : 0);
        writer.Number(Order).Number(OrderedIn).Text(Target?.ToString() ?? "");
        writer.Number(AcceptedLosses).Number(Origin.RaftId).Number(Origin.Erasures).Number(Skipped.Count);
        foreach (var offset in Skipped) writer.Number(offset);
        writer.Number(OffsetsIn).Number(RetainedErasures).Number((int)Defects);
        if (ErasedInBatches.Count > 0) writer.Number(ErasedInBatches.Count);
        foreach (var (lease, offset) in ErasedInBatches) writer.Number(lease).Number(offset);
        return writer.Written.ToArray();
    }
}
