using System.Buffers.Binary;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// The Akka.Persistence.Query read journal for events that are stored in ActorQuorum. Get it with
/// <c>system.ReadJournalFor&lt;QuorumReadJournal&gt;(QuorumReadJournal.Identifier)</c>.
/// </summary>
/// <remarks>
/// <para>A query whose name starts with <c>Current</c> returns the events that were stored when it began, and fails if the cluster has no
/// quorum. The other queries are live: they keep waiting for new events, and survive a loss of quorum.</para>
/// <para>Offsets increase in the order in which the events were stored, but have gaps. A query from an offset that this journal has not
/// issued fails with an <see cref="UnknownOffsetException"/>. If the journal has several clusters, each offset is a
/// <see cref="JournalOffset"/>, and only the events of one persistence ID are ordered.</para>
/// </remarks>
public sealed class QuorumReadJournal
    : IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
        IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The plugin ID of the default read journal.</summary>
    public const string Identifier = $"{PluginSettings.QuerySection}.{PluginSettings.DefaultIdentifier}";

    private readonly ExtendedActorSystem _system;
    private readonly EventAdapters _adapters;
    private MultiClusterQueries _current;
    private Func<UnreadableEventException, bool>? _skips;

    internal QuorumReadJournal(ExtendedActorSystem system, Config config)
    {
        var journal = new PluginSettings(config, PluginSettings.QuerySection).WritePlugin;
        if (!system.Settings.Config.HasPath(journal))
            throw new ConfigurationException($"The read journal's write-plugin '{journal}' does not exist: name the path of a journal.");
        var settings = new PluginSettings(system.Settings.Config.GetConfig(journal), PluginSettings.JournalSection);
        var router = PluginConnections.Of(system).GetRouter(settings.KeyPrefix);
        _system = system;
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journal);
        _current = new(router, IsLive: false) { Repairs = RepairCheck.WhileRunning };
    }

    internal JournalRouter Router => _current.Router;

    private MultiClusterQueries Live => _current with { IsLive = true };

    /// <summary>
    /// Waits until a projection has handled everything that a persistence ID has stored so far, so that you can read your own write from
    /// its read model. The projection can run in any replica. Call this after the actor has confirmed the write.
    /// </summary>
    /// <param name="projection">The name that was passed to <c>WithQuorumProjection</c>.</param>
    /// <param name="persistenceId">The persistence ID. Events that the projection's query does not select are not waited for.</param>
    /// <param name="timeout">The maximum wait.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    /// <returns>A task that completes when the projection has committed those events, or the notice of the ID's erasure.</returns>
    /// <exception cref="TimeoutException">The projection is stopped, failing or too far behind.</exception>
    /// <exception cref="QuorumException">No such projection has registered in time, or a cluster does not respond.</exception>
    public Task WaitForProjectionAsync(
        string projection, string persistenceId, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(projection);
        ArgumentNullException.ThrowIfNull(persistenceId);
        return new ProjectionWait(Router, projection, persistenceId).RunAsync(timeout, cancellationToken);
    }

    /// <summary>Returns a read journal whose queries can skip events that cannot be read.</summary>
    /// <param name="skips">Called for each unreadable event. It returns true to skip the event, or false to fail the stream.</param>
    /// <returns>A copy of this read journal.</returns>
    public QuorumReadJournal SkipUnreadable(Func<UnreadableEventException, bool> skips)
    {
        var copy = (QuorumReadJournal)MemberwiseClone();
        copy._skips = skips ?? throw new ArgumentNullException(nameof(skips));
        return copy;
    }

    /// <summary>
    /// Returns a read journal that is limited to some slices (hash partitions of the persistence IDs), so that several workers can share a
    /// query.
    /// </summary>
    /// <param name="slices">The slices. They limit all queries except those for one persistence ID.</param>
    /// <returns>A copy of this read journal. Unless it has all slices, its offsets are of the type <see cref="JournalOffset"/>.</returns>
    public QuorumReadJournal ForSlices(SliceRange slices)
    {
        ArgumentNullException.ThrowIfNull(slices);
        var copy = (QuorumReadJournal)MemberwiseClone();
        copy._current = _current with { Slices = slices };
        return copy;
    }

    /// <summary>Returns each persistence ID that has ever stored an event, and then each new one.</summary>
    /// <returns>The stream.</returns>
    public Source<string, NotUsed> PersistenceIds() => ToSource(() => Live.PersistenceIdsAsync());

    /// <summary>Returns each persistence ID that has ever stored an event.</summary>
    /// <returns>The stream.</returns>
    public Source<string, NotUsed> CurrentPersistenceIds() => ToSource(() => _current.PersistenceIdsAsync());

    /// <summary>Returns the stored and the new events of a persistence ID, with their sequence numbers as offsets.</summary>
    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="fromSequenceNr">The lowest sequence number to return.</param>
    /// <param name="toSequenceNr">The highest sequence number to return.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ByPersistenceId(Live, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>Returns the stored events of a persistence ID, with their sequence numbers as offsets.</summary>
    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="fromSequenceNr">The lowest sequence number to return.</param>
    /// <param name="toSequenceNr">The highest sequence number to return.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ByPersistenceId(_current, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>Returns the stored and the new events that have a tag.</summary>
    /// <param name="tag">The tag.</param>
    /// <param name="offset">The offset of the last handled event, <c>NoOffset</c>, <c>FromEnd</c>, or a <c>TimeBasedUuid</c>.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset) =>
        ByTag(Live, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>Returns the stored events that have a tag.</summary>
    /// <param name="tag">The tag.</param>
    /// <param name="offset">The offset of the last handled event, <c>NoOffset</c>, <c>FromEnd</c>, or a <c>TimeBasedUuid</c>.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset) =>
        ByTag(_current, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>Returns all stored and new events.</summary>
    /// <param name="offset">The offset of the last handled event, <c>NoOffset</c>, <c>FromEnd</c>, or a <c>TimeBasedUuid</c>.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset) => ByTag(Live, null, offset);

    /// <summary>Returns all stored events.</summary>
    /// <param name="offset">The offset of the last handled event, <c>NoOffset</c>, <c>FromEnd</c>, or a <c>TimeBasedUuid</c>.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset) => ByTag(_current, null, offset);

    private static Source<string, NotUsed> ToSource(Func<IAsyncEnumerable<IEnumerable<string>>> pages) =>
        Source.FromGraph(new PageSource<string, string>(pages, id => [id]));

    /// <summary>Returns the timestamp of a version 1 or 7 UUID (RFC 9562) in ticks, or null for other versions.</summary>
    private static long? GetTicks(Guid uuid)
    {
        var high = BinaryPrimitives.ReadUInt64BigEndian(uuid.ToByteArray(bigEndian: true));

        // Version 1 counts ticks since 1582, stored as low (32 bits), middle (16) and high (12) parts. Version 7 begins with 48 bits of
        // Unix milliseconds.
        return uuid.Version switch
        {
            1 => new DateTime(1582, 10, 15).Ticks + (long)(((high & 0xfff) << 48) | ((high & 0xffff0000) << 16) | (high >> 32)),
            7 => DateTime.UnixEpoch.Ticks + ((long)(high >> 16) * TimeSpan.TicksPerMillisecond),
            _ => null,
        };
    }

    private static Func<IAsyncEnumerable<IEnumerable<FoundEvent>>> After(MultiClusterQueries queries, string? tag, JournalPosition position)
    {
        // Validate here, so that an offset that was issued for different slices fails the call instead of the stream.
        var start = position.For(queries.Slices);
        if (start.Offsets.Any(offset => offset != 0)) queries = queries with { Repairs = RepairCheck.AfterOffset };
        return () => queries.ByTagAsync(tag, start);
    }

    private Source<EventEnvelope, NotUsed> ToSource(Func<IAsyncEnumerable<IEnumerable<FoundEvent>>> pages) =>
        Source.FromGraph(new PageSource<FoundEvent, EventEnvelope>(pages, ToEnvelopes));

    private Source<EventEnvelope, NotUsed> ByPersistenceId(MultiClusterQueries queries, string persistenceId, long from, long to)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        return ToSource(() => queries.ByPersistenceIdAsync(persistenceId, from, to));
    }

    private Source<EventEnvelope, NotUsed> ByTag(MultiClusterQueries queries, string? tag, Offset? offset) => ToSource(offset switch
    {
        null or NoOffset => After(queries, tag, JournalPosition.Start),
        Sequence sequence => After(queries, tag, JournalPosition.After(Math.Max(0, sequence.Value))),
        JournalOffset stored => After(queries, tag, stored.Position),
        FromEnd last => () => queries.FromEndAsync(tag, last.Count),
        TimeBasedUuid uuid when GetTicks(uuid.Value) is { } ticks => () => queries.FromTimeAsync(tag, ticks),
        _ => throw new ArgumentException(
            $"The offset {offset} is not supported: use NoOffset, Sequence, JournalOffset, FromEnd, or a UUID of version 1 or 7.",
            nameof(offset)),
    });

    /// <summary>
    /// Deserializes an event and applies its event adapter. It runs only on downstream demand, so that an unreadable event fails the stream
    /// only after the earlier events were emitted.
    /// </summary>
    internal IEnumerable<EventEnvelope> ToEnvelopes(FoundEvent found)
    {
        var (offset, id, stored) = found;
        try
        {
            var payload = stored.Deserialize(_system, id);
            var events = _adapters.Get(payload.GetType()).FromJournal(payload, stored.Manifest).Events;
            Offset after = found.Position is { } position ? new JournalOffset(position) : new Sequence(offset);
            return [.. events.Select(
                adapted => new EventEnvelope(after, id, stored.SequenceNr, adapted, stored.Timestamp, [.. stored.Tags]))];
        }
        catch (Exception e)
        {
            var unreadable = new UnreadableEventException(id, stored.SequenceNr, offset, e);
            return _skips?.Invoke(unreadable) == true ? [] : throw unreadable.WrapIfCorrupt(stored);
        }
    }
}
