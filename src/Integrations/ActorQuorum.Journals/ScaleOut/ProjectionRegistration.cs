using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Why a projection is stopped: by an operator's command, because an import (of events from an export file) could repeat events that it has
/// handled, or because an operator has removed it. The numeric values are stored, and must not change.
/// </summary>
internal enum StopReason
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
internal enum ReadModelDefects
{
    None = 0,

    /// <summary>The query has changed without a decision, so the read model mixes two queries. Only stored data has this flag.</summary>
    ChangedQuery = 1,

    /// <summary>A persistence ID was erased (all its data was permanently removed) before the projection had handled its events.</summary>
    MissedErasedEvents = 2,

    /// <summary>The projection has read persistence IDs whose first events were already deleted.</summary>
    LacksDeletedEvents = 4,
}

/// <summary>
/// An event that was erased from the journal while a projection's handler was processing it, so that the running batch holds the only copy.
/// </summary>
/// <param name="Code">A number with bit 62 set, followed by 31 bits each of the process's lease and of the event's offset.</param>
internal readonly record struct ErasedInFlightEvent(long Code)
{
    public const long MinCode = 1L << (2 * FieldBits);

    private const int FieldBits = 31;

    public static ErasedInFlightEvent Of(long lease, long offset) => new(MinCode | (Truncate(lease) << FieldBits) | Truncate(offset));

    public bool IsHeldBy(long lease) => Truncate(Code >> FieldBits) == Truncate(lease);

    private static long Truncate(long number) => number & int.MaxValue;
}

/// <summary>
/// The state of a projection (a handler that builds a read model from journal events), which each cluster of the journal stores in one key
/// and which is updated by compare-and-swap.
/// </summary>
/// <remarks>
/// The projection's offsets can be in another store that the operator's tools cannot reach, so the registration is the channel between
/// three parties:
/// <list type="bullet">
/// <item>The application reports its position and its errors.</item>
/// <item>An operator leaves a request to stop or to resume the projection, which the application carries out.</item>
/// <item>The cluster reads <see cref="Subscription"/> when an actor deletes events, and retains copies of those that the projection has not
/// handled.</item>
/// </list>
/// Several properties hold a Raft cluster ID. A restore from backup changes that ID, so comparing them with <see cref="RaftClusterId"/>
/// reveals a restore.
/// </remarks>
/// <param name="Cluster">The client for the cluster that stores this registration.</param>
/// <param name="Name">The projection's name.</param>
/// <param name="Subscription">
/// Which events the projection still needs, like a PostgreSQL replication slot: its tag, its handled offsets, and a size limit for the
/// retained copies (<c>MaxKeptBytes</c>).
/// </param>
internal sealed record ProjectionRegistration(JournalClusterClient Cluster, string Name, ProjectionSlot Subscription)
{
    private const int MaxAttempts = 100;

    public StopReason StopReason { get; init; }

    /// <summary>The error that the application last reported, or empty.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Whether the application last reported that none of the projection's workers is running.</summary>
    public bool IsIdle { get; init; }

    /// <summary>A random number that is the same in every cluster, so that the last resume request is carried out only once.</summary>
    public long ResumeRequestId { get; init; }

    /// <summary>
    /// The Raft cluster ID under which the pending resume request was stored, or zero if none is pending. If it differs from
    /// <see cref="RaftClusterId"/>, the request comes from a restored backup.
    /// </summary>
    public long ResumeRaftClusterId { get; init; }

    /// <summary>The position that the resume request moves the projection to, or null to continue from the current one.</summary>
    public JournalPosition? ResumeFrom { get; init; }

    /// <summary>
    /// How many lost records (<see cref="SlotCounters.Losses"/>) an operator has acknowledged with a resume request. The value -1 makes
    /// <see cref="HasGap"/> true even without losses.
    /// </summary>
    public long AcceptedLosses { get; init; }

    /// <summary>
    /// Whether the subscription's tag is the projection's query. It is false only if an operator has positioned a projection that has never
    /// run.
    /// </summary>
    public bool HasQuery { get; init; }

    /// <summary>The highest <c>Version</c> that a replica has declared in its options.</summary>
    public int Version { get; init; }

    /// <summary>The revision since which all replicas have had a callback for erasure notices, or zero if one has none.</summary>
    public long HandlesErasuresSince { get; init; }

    /// <summary>The offsets of the events that are skipped instead of being passed to the handler.</summary>
    public IReadOnlyList<long> Skipped { get; init; } = [];

    /// <summary>
    /// The Raft cluster ID of the store that holds the projection's offsets. It is zero until the application first reports, and after the
    /// projection is removed.
    /// </summary>
    public long OffsetsRaftClusterId { get; init; }

    /// <summary>The known defects, which remain until an operator rebuilds or accepts the read model.</summary>
    public ReadModelDefects Defects { get; init; }

    /// <summary>
    /// The erased events in running batches. Each causes <see cref="ReadModelDefects.MissedErasedEvents"/> if its lease expires before the
    /// batch is committed.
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
    public long RaftClusterId { get; private init; }

    /// <summary>The cluster's revision when this registration was read.</summary>
    public long ReadAt { get; private init; }

    public SlotKeys Keys => new(Cluster.Keys, KeyName.Of(Name));

    public bool Exists => ModifiedAt != 0;

    /// <summary>Whether the projection is registered and not removed, so that the cluster retains deleted events for it.</summary>
    public bool IsActive => Subscription.MaxKeptBytes > 0;

    public bool HasResumeRequest => ResumeRaftClusterId != 0;

    /// <summary>
    /// Whether a worker may still be updating the read model, in which case <c>aq</c> tells the operator to stop the projection before
    /// repositioning it.
    /// </summary>
    /// <remarks>
    /// That requires a registered projection whose last report was not idle, and which has no pending resume request. If the projection was
    /// told to stop, only a nonempty <see cref="Problem"/> shows a live worker: the stop command clears that text, so a running application
    /// must have written it since.
    /// </remarks>
    public bool MayBeWorking => Exists && !IsIdle && !HasResumeRequest && (StopReason == StopReason.None || Problem.Length > 0);

    /// <summary>
    /// Whether the projection may lack deleted events that were not retained for it, and no operator has acknowledged that yet.
    /// </summary>
    public bool HasGap => Counters.Losses > AcceptedLosses;

    /// <summary>Whether the projection is registered for another query than the one with this tag.</summary>
    public bool HasOtherQueryThan(string? tag) => HasQuery && Subscription.Tag != tag;

    public bool HasSameValueAs(ProjectionRegistration other) => Encode().AsSpan().SequenceEqual(other.Encode());

    public static Task<ProjectionRegistration> ReadAsync(JournalClusterClient cluster, string name, CancellationToken cancellationToken) =>
        ReadAsync(cluster, new(cluster.UnqueuedStore), name, cancellationToken);

    public static async Task<ProjectionRegistration> ReadAsync(
        JournalClusterClient cluster, StoreReader reader, string name, CancellationToken cancellationToken)
    {
        var keys = new SlotKeys(cluster.Keys, KeyName.Of(name));

        // The key of the counters has the registration's key as its prefix.
        var slotAndCounters = PersistenceKeys.WithPrefix(keys.Slot).ToRequest(limit: 2);
        var (found, revision) = await reader.RangeAsync(slotAndCounters, cancellationToken).AnyContext();
        var counters = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Counters) ?? new();
        var registration = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Slot) is { } stored
            ? Decode(cluster, name, stored)
            : new(cluster, name, new(Tag: null, MaxKeptBytes: 0, ProjectionSlot.At(0)));
        return registration with
        {
            Counters = SlotCounters.Decode(counters.Key.Span, counters.Value.Span), RaftClusterId = cluster.GetRaftClusterId(found),
            ReadAt = revision,
        };
    }

    public static async Task<List<string>> ListNamesAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        // Each projection has two keys: its registration and its counters.
        var request = SlotKeys.GetAll(cluster.Keys).ToRequest(2 * ProjectionSlot.MaxPerJournal);
        request.KeysOnly = true;
        var (found, _) = await cluster.UnqueuedStore.RangeAsync(request, cancellationToken).AnyContext();
        return [.. found.Kvs.Select(entry => SlotKeys.FromKey(cluster.Keys, entry.Key.Span)?.Name.Text).OfType<string>()];
    }

    /// <summary>Returns the registrations of a cluster, without those that are removed or corrupt.</summary>
    public static async Task<List<ProjectionRegistration>> ListAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        List<ProjectionRegistration> all = [];
        foreach (var name in await ListNamesAsync(cluster, cancellationToken).AnyContext())
        {
            try
            {
                all.Add(await ReadAsync(cluster, name, cancellationToken).AnyContext());
            }
            catch (InvalidDataException)
            {
                // Skip it. The affected projection reports the corruption itself.
            }
        }

        return all.FindAll(registration => registration.IsActive);
    }

    /// <summary>
    /// Reads the registration, applies <paramref name="change"/> and stores the result, retrying after a concurrent modification.
    /// </summary>
    public static async Task ChangeAsync(
        JournalClusterClient cluster, string name, Func<ProjectionRegistration, ProjectionRegistration> change,
        CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var registration = await ReadAsync(cluster, name, cancellationToken).AnyContext();
            if (await registration.TryReplaceAsync(change(registration), cancellationToken).AnyContext()) return;
        }

        throw new QuorumException(QuorumError.Overloaded, $"concurrent changes keep conflicting on the projection '{name}'. Try again");
    }

    /// <summary>
    /// Copies all registrations to a new cluster, so that it retains deleted events from the start, even for projections that are not
    /// running.
    /// </summary>
    public static async Task CopyAllAsync(JournalClusterClient from, JournalClusterClient to, CancellationToken cancellationToken)
    {
        foreach (var name in await ListNamesAsync(from, cancellationToken).AnyContext())
        {
            var source = await ReadAsync(from, name, cancellationToken).AnyContext();
            await ChangeAsync(to, name, Copy, cancellationToken).AnyContext();

            ProjectionRegistration Copy(ProjectionRegistration registration) => registration.Exists ? registration : registration with
            {
                Subscription = source.Subscription with { Positions = ProjectionSlot.At(0) }, StopReason = source.StopReason,
                ResumeRequestId = source.ResumeRequestId,
                OffsetsRaftClusterId = source.OffsetsRaftClusterId, HasQuery = source.HasQuery, Version = source.Version,
                HandlesErasuresSince = source.HandlesErasuresSince == 0 ? 0 : registration.ReadAt,
            };
        }
    }

    /// <summary>
    /// Removes the entries of <see cref="ErasedInBatches"/> whose batch has ended. If the batch was not committed, its erased events are
    /// lost, which is recorded as a defect.
    /// </summary>
    public ProjectionRegistration ResolveErasedEvents(Func<ErasedInFlightEvent, bool> hasEnded, bool isCommitted) => this with
    {
        ErasedInBatches = [.. ErasedInBatches.Where(erased => !hasEnded(erased))],
        Defects = !isCommitted && ErasedInBatches.Any(hasEnded) ? Defects | ReadModelDefects.MissedErasedEvents : Defects,
    };

    /// <summary>
    /// Stores <paramref name="updated"/> with compare-and-swap, unless it is unchanged. Returns false if the registration was modified
    /// since it was read.
    /// </summary>
    public async Task<bool> TryReplaceAsync(ProjectionRegistration updated, CancellationToken cancellationToken)
    {
        if (HasSameValueAs(updated)) return true;
        return await Cluster.ChangeAsync(new UpdateSlotStep(Keys.Name, ModifiedAt, updated.Encode()), cancellationToken).AnyContext() switch
        {
            ChangeResult.TooManySlots => throw new QuorumException(
                QuorumError.Refused, $"a journal can have at most {ProjectionSlot.MaxPerJournal} projections. Reuse a removed one's name"),
            var result => result == ChangeResult.Done,
        };
    }

    private static ProjectionRegistration Decode(JournalClusterClient cluster, string name, KeyValue stored)
    {
        var reader = new PackedReader(stored);
        var registration = new ProjectionRegistration(cluster, name, ProjectionSlot.Read(ref reader))
        {
            StopReason = (StopReason)reader.Number(), Problem = reader.Text(), IsIdle = reader.Number() != 0,
            ResumeRequestId = reader.Number(), ResumeRaftClusterId = reader.Number(), ResumeFrom = JournalPosition.Parse(reader.Text()),
            AcceptedLosses = reader.Number(), ModifiedAt = stored.ModRevision,
        };

        // Two unused numbers.
        reader.Number();
        reader.Number();
        var skipped = new long[reader.Count()];
        for (var i = 0; i < skipped.Length; i++) skipped[i] = reader.Number();

        // A stored value can lack the following fields.
        if (!reader.IsAtEnd)
        {
            registration = registration with { OffsetsRaftClusterId = reader.Number() };

            // An unused number.
            reader.Number();
        }

        if (reader.IsAtEnd)
        {
            // The query is known, unless an operator has positioned a projection that no application has reported on.
            var isUnreported = registration is { OffsetsRaftClusterId: 0, StopReason: not StopReason.Removed, Subscription.Tag: null };
            registration = registration with { HasQuery = !isUnreported };
        }
        else
        {
            registration = registration with
            {
                HasQuery = reader.Number() != 0, Version = (int)reader.Number(), HandlesErasuresSince = reader.Number(),
            };
        }

        var negated = skipped.Where(offset => offset < 0).Select(offset => -offset).ToList();
        var markers = negated.Where(number => number >= ErasedInFlightEvent.MinCode).Select(code => new ErasedInFlightEvent(code));
        return registration with
        {
            Skipped = Array.FindAll(skipped, offset => offset >= 0),
            Defects = (ReadModelDefects)negated.Find(number => number < ErasedInFlightEvent.MinCode),
            ErasedInBatches = [.. markers],
        };
    }

    private byte[] Encode()
    {
        var writer = Subscription.WriteTo(new()).Number((int)StopReason).Text(Problem).Number(IsIdle ? 1 : 0);
        writer.Number(ResumeRequestId).Number(ResumeRaftClusterId).Text(ResumeFrom?.ToString() ?? "");
        writer.Number(AcceptedLosses).Number(0).Number(0);

        // The markers and the defects are stored as negative skipped offsets.
        List<long> skipped = [.. Skipped, .. ErasedInBatches.Select(erased => -erased.Code)];
        if (Defects != ReadModelDefects.None) skipped.Add(-(long)Defects);
        writer.Number(skipped.Count);
        foreach (var offset in skipped) writer.Number(offset);
        writer.Number(OffsetsRaftClusterId).Number(0).Number(HasQuery ? 1 : 0).Number(Version).Number(HandlesErasuresSince);
        return writer.Written.ToArray();
    }
}
