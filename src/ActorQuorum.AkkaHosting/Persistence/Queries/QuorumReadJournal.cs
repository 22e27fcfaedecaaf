using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Layout;
using ActorQuorum.AkkaHosting.Persistence.Queries;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting;

/// <summary>Queries the journal. Get it with <c>system.ReadJournalFor&lt;QuorumReadJournal&gt;(QuorumReadJournal.Identifier)</c>.</summary>
/// <remarks>
/// A current query returns what was stored when it began, and fails if the cluster has no quorum. A live query waits for new events,
/// and for the quorum. Offsets rise in the order in which the events were stored, but they are not consecutive.
/// </remarks>
public sealed class QuorumReadJournal
    : IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
        IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The id of the default query plugin.</summary>
    public const string Identifier = $"{PluginSettings.QuerySection}.{PluginSettings.DefaultIdentifier}";

    private readonly ExtendedActorSystem _system;
    private readonly EventAdapters _adapters;
    private readonly JournalQueries _current;
    private readonly JournalQueries _live;

    internal QuorumReadJournal(ExtendedActorSystem system, Config config)
    {
        var journal = new PluginSettings(config, PluginSettings.QuerySection).WritePlugin;
        if (!system.Settings.Config.HasPath(journal))
            throw new ConfigurationException($"The read journal's write-plugin '{journal}' does not exist: name the path of a journal.");
        var settings = new PluginSettings(system.Settings.Config.GetConfig(journal), PluginSettings.JournalSection);
        var (store, keys) = (QuorumSetup.GetStore(system), new PersistenceKeys(settings.KeyPrefix));
        (_system, _adapters) = (system, Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journal));
        (_current, _live) = (new(store, keys, isLive: false), new(store, keys, isLive: true));
    }

    /// <summary>Returns each persistence id that has ever stored an event, and then each new one.</summary>
    /// <returns>The stream.</returns>
    public Source<string, NotUsed> PersistenceIds() => ToSource(() => _live.PersistenceIdsAsync());

    /// <summary>Returns each persistence id that has ever stored an event.</summary>
    /// <returns>The stream.</returns>
    public Source<string, NotUsed> CurrentPersistenceIds() => ToSource(() => _current.PersistenceIdsAsync());

    /// <summary>Returns the stored and the new events of a persistence id, with their sequence numbers as offsets.</summary>
    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="fromSequenceNr">The lowest sequence number to return.</param>
    /// <param name="toSequenceNr">The highest sequence number to return.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ByPersistenceId(_live, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>Returns the stored events of a persistence id, with their sequence numbers as offsets.</summary>
    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="fromSequenceNr">The lowest sequence number to return.</param>
    /// <param name="toSequenceNr">The highest sequence number to return.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ByPersistenceId(_current, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>Returns the stored and the new events that have a tag.</summary>
    /// <param name="tag">The tag.</param>
    /// <param name="offset">No offset, or the <see cref="Sequence"/> of the last event that was handled.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset) =>
        ByTag(_live, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>Returns the stored events that have a tag.</summary>
    /// <param name="tag">The tag.</param>
    /// <param name="offset">No offset, or the <see cref="Sequence"/> of the last event that was handled.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset) =>
        ByTag(_current, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>Returns all stored and new events.</summary>
    /// <param name="offset">No offset, or the <see cref="Sequence"/> of the last event that was handled.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset) => ByTag(_live, null, offset);

    /// <summary>Returns all stored events.</summary>
    /// <param name="offset">No offset, or the <see cref="Sequence"/> of the last event that was handled.</param>
    /// <returns>The stream.</returns>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset) => ByTag(_current, null, offset);

    /// <summary>The buffer reads one element ahead, so that the stream completes without further demand.</summary>
    private static Source<T, NotUsed> ToSource<T>(Func<IAsyncEnumerable<IEnumerable<T>>> pages) =>
        Source.From(pages).SelectMany(page => page).Buffer(1, OverflowStrategy.Backpressure);

    private Source<EventEnvelope, NotUsed> ByPersistenceId(JournalQueries queries, string persistenceId, long from, long to)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        return ToSource(() => queries.ByPersistenceIdAsync(persistenceId, from, to).Select(page => page.SelectMany(ToEnvelopes)));
    }

    private Source<EventEnvelope, NotUsed> ByTag(JournalQueries queries, string? tag, Offset? offset)
    {
        var after = offset switch
        {
            null or NoOffset => 0,
            Sequence sequence => Math.Max(0, sequence.Value),
            _ => throw new ArgumentException($"A {offset.GetType().Name} is not supported: use NoOffset or Sequence.", nameof(offset)),
        };
        return ToSource(() => queries.ByTagAsync(tag, after).Select(page => page.SelectMany(ToEnvelopes)));
    }

    private IEnumerable<EventEnvelope> ToEnvelopes(FoundEvent found)
    {
        var (offset, persistenceId, stored) = found;
        var payload = stored.Payload.Deserialize(_system, "event", persistenceId, stored.SequenceNr);
        return _adapters.Get(payload.GetType()).FromJournal(payload, stored.Manifest).Events.Select(adapted =>
            new EventEnvelope(new Sequence(offset), persistenceId, stored.SequenceNr, adapted, stored.Timestamp, [.. stored.Tags]));
    }
}
