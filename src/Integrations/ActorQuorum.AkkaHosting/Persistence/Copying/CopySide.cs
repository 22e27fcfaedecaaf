using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Journal;
using ActorQuorum.Commands;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Writing;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>An event that a <see cref="JournalCopy"/> has read, with its tags.</summary>
/// <param name="Event">The event, without a <see cref="Tagged"/> around its payload.</param>
/// <param name="Tags">Its tags, in ordinal order.</param>
internal sealed record CopiedEvent(IPersistentRepresentation Event, string[] Tags)
{
    public IPersistentRepresentation ToWrite() => Tags.Length == 0 ? Event : Event.WithPayload(new Tagged(Event.Payload, Tags));
}

/// <summary>
/// The source or the target of a <see cref="JournalCopy"/>. It reads and writes any Akka.Persistence journal and snapshot store by sending
/// the plugin the same messages as a persistent actor. Writes to an ActorQuorum journal bypass the plugin, so that the events of many
/// persistence IDs can be batched in order.
/// </summary>
internal sealed class CopySide
{
    public const int PageEvents = 500;

    /// <summary>A dummy persistence ID, for reads that only test a plugin.</summary>
    public const string ProbePersistenceId = "JournalCopy";
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    private readonly ExtendedActorSystem _system;
    private readonly PayloadVerifier _verifier;
    private readonly IActorRef _journal;
    private readonly IActorRef? _snapshots;
    private readonly string? _readJournal;
    private readonly CancellationToken _cancellation;

    /// <summary>The direct writer, or null unless the journal is ActorQuorum's.</summary>
    private readonly JournalWriter? _quorum;

    public CopySide(CopySystems systems, PersistencePlugins plugins, CancellationToken cancellation)
    {
        var system = systems.Events;
        _system = system;
        _verifier = new(systems);
        _cancellation = cancellation;
        Name = plugins.Journal;
        _journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(plugins.Journal);
        var config = system.Settings.Config.GetConfig(plugins.Journal);
        _readJournal = plugins.ReadJournal;
        if (Type.GetType(config.GetString("class")) == typeof(QuorumJournal))
            _quorum = JournalWriter.Open(system, new(config, PluginSettings.JournalSection));

        if (plugins.SnapshotStore is not { } store) return;
        _snapshots = Akka.Persistence.Persistence.Instance.Apply(systems.Snapshots).SnapshotStoreFor(store);
        config = system.Settings.Config.GetConfig(store);
        if (Type.GetType(config.GetString("class")) != typeof(Snapshots.QuorumSnapshotStore)) return;
        var prefix = new PluginSettings(config, PluginSettings.SnapshotSection).KeyPrefix;
        SnapshotIds = new MultiClusterBrowser(PluginConnections.Of(systems.Snapshots).GetRouter(prefix)).ListSnapshotIdsAsync();
    }

    public string Name { get; }

    /// <summary>Created on first use, because some read journals fail while their journal is still starting.</summary>
    public IReadJournal? Queries => _readJournal is null ? null : field ??= _system.ReadJournalFor<IReadJournal>(_readJournal);

    /// <summary>The persistence IDs that have snapshots, or null if the snapshot store is not ActorQuorum's.</summary>
    public IAsyncEnumerable<KeyName>? SnapshotIds { get; }

    /// <summary>
    /// Whether this side can list every persistence ID, including those with only snapshots or deleted events. Only ActorQuorum's plugins
    /// can.
    /// </summary>
    public bool ListsAllIds => Queries is QuorumReadJournal && (_snapshots is null || SnapshotIds is not null);

    public bool ReadsTags => Queries is ICurrentEventsByPersistenceIdQuery;

    /// <summary>
    /// Whether the read journal is known to report tags. Akka's API makes them optional, so with any other read journal, an event without
    /// tags may have lost them.
    /// </summary>
    public bool IsKnownToReportTags =>
        Queries is QuorumReadJournal || Queries?.GetType().FullName == "Akka.Persistence.Sql.Query.SqlReadJournal";

    /// <summary>Returns the highest sequence number, which a replay of the empty range from 1 to 0 reports.</summary>
    public async Task<long> ReadHighestAsync(string id) =>
        ((RecoverySuccess)(await ReplayWithDiagnosisAsync(id, 1, 0).ConfigureAwait(false))[^1]).HighestSequenceNr;

    /// <summary>
    /// Reads a page of events. It combines a replay with a query, because only a replay returns the manifests and only a query returns the
    /// tags.
    /// </summary>
    public async Task<List<CopiedEvent>> ReadAsync(string id, long from, long to)
    {
        var events = (await ReplayWithDiagnosisAsync(id, from, to).ConfigureAwait(false))
            .OfType<ReplayedMessage>().Select(replayed => replayed.Persistent).ToList();
        Dictionary<long, string[]> tags = [];
        if (events.Count > 0 && Queries is ICurrentEventsByPersistenceIdQuery query)
        {
            await query.CurrentEventsByPersistenceId(id, events[0].SequenceNr, events[^1].SequenceNr)
                .RunForeach(found => tags[found.SequenceNr] = found.Tags ?? [], _system.Materializer())
                .WaitAsync(s_timeout, _cancellation).ConfigureAwait(false);
            if (events.Find(replayed => !tags.ContainsKey(replayed.SequenceNr)) is { SequenceNr: var missing })
            {
                throw new InvalidDataException(
                    $"{_readJournal} lacks event {missing} of '{id}', and so its tags. Check that it reads {Name}, and copy again.");
            }

            var dropped = tags.Keys.Except(events.Select(replayed => replayed.SequenceNr)).FirstOrDefault();
            if (dropped > 0)
                throw new InvalidDataException($"{Name} does not replay {new JournalItem(id, dropped)}. Set its replay-filter.mode = off.");
        }

        return events.ConvertAll(CopiedEvent (next) => next.Payload is Tagged tagged
            ? new(next.WithPayload(tagged.Payload), [.. tagged.Tags.Order(StringComparer.Ordinal)])
            : new(next, [.. tags.GetValueOrDefault(next.SequenceNr, []).Order(StringComparer.Ordinal)]));
    }

    /// <summary>Stores events in the given order. After a failure, each persistence ID has a prefix of its events, without gaps.</summary>
    /// <param name="events">The events.</param>
    /// <param name="stored">The highest sequence number that this side already has for each persistence ID.</param>
    public async Task WriteAsync(List<CopiedEvent> events, IReadOnlyDictionary<string, long> stored)
    {
        if (_quorum is not null)
        {
            await AppendAsync(events, stored).ConfigureAwait(false);
            return;
        }

        // Other journals keep the order only if they get one write at a time.
        for (var done = 0; done < events.Count;)
        {
            var first = events[done].Event;
            var run = events.Skip(done)
                .TakeWhile((next, i) => next.Event.PersistenceId == first.PersistenceId && next.Event.SequenceNr == first.SequenceNr + i)
                .Select(IPersistentRepresentation (next) => new TimedEvent(next.ToWrite())).ToImmutableList();
            var item = new JournalItem(first.PersistenceId, first.SequenceNr);

            // The journal responds once for the batch, and once for each event.
            var writing = AskAsync(_journal, self => new WriteMessages([new AtomicWrite(run)], self, 1), responses: run.Count + 1);
            await CopyErrors.AddContextAsync(writing, $"write {item}{(run.Count > 1 ? $" and the next {run.Count - 1}" : "")} to {Name}")
                .ConfigureAwait(false);
            RequireBytesWereRead(events[done].Event.Payload, item);
            done += run.Count;
        }
    }

    public ConfiguredCancelableAsyncEnumerable<T> RunQuery<T>(Source<T, Akka.NotUsed> query) =>
        query.RunAsAsyncEnumerable(_system.Materializer()).WithCancellation(_cancellation).ConfigureAwait(false);

    public Task DeleteAsync(string id, long to) =>
        CopyErrors.AddContextAsync(
            AskAsync(_journal, self => new DeleteMessagesTo(id, to, self)), $"delete up to {new JournalItem(id, to)}");

    /// <summary>Returns the newest snapshot between two sequence numbers, or null.</summary>
    public async Task<SelectedSnapshot?> LoadAsync(string id, long to, long from = 0)
    {
        try
        {
            return await LoadCoreAsync(id, from, to).ConfigureAwait(false);
        }
        catch (Exception e) when (CopyErrors.MayBeCausedByOneItem(e))
        {
            throw await CopyErrors.DiagnoseAsync(e, Name, new(id, from, IsSnapshot: true), to, ProbeLoadAsync).ConfigureAwait(false);
        }

        // Precede each probe with a load that succeeds, because several failures in a row would open the plugin's circuit breaker.
        async Task ProbeLoadAsync(long last)
        {
            await LoadCoreAsync(ProbePersistenceId, 0, 0).ConfigureAwait(false);
            await LoadCoreAsync(id, from, last).ConfigureAwait(false);
        }
    }

    public async Task SaveAsync(SelectedSnapshot snapshot)
    {
        var item = new JournalItem(snapshot.Metadata.PersistenceId, snapshot.Metadata.SequenceNr, IsSnapshot: true);

        // If the store is ActorQuorum's (only then is SnapshotIds set), check first that serialization preserves the snapshot. Other stores
        // may choose a different serializer, so only the comparison after the save can verify them.
        if (SnapshotIds is not null) _verifier.RequireRoundTrip(snapshot.Snapshot, item);
        var saving = AskAsync(_snapshots!, _ => new SaveSnapshot(snapshot.Metadata, snapshot.Snapshot));
        await CopyErrors.AddContextAsync(saving, $"save {item}").ConfigureAwait(false);
        RequireBytesWereRead(snapshot.Snapshot, item);
    }

    /// <summary>
    /// Throws if a plugin has stored a raw payload without asking for its bytes, which means that it stored the wrapper object instead.
    /// </summary>
    private static void RequireBytesWereRead(object payload, JournalItem item)
    {
        if (payload is not StoredPayload { WereBytesRead: false }) return;
        throw new InvalidDataException(
            $"The target has not taken the bytes of {item}, because its plugin does not use Akka's serializers. "
            + "Empty the target, and set CopiesObjects.");
    }

    /// <summary>
    /// Loads a snapshot and checks the bounds again, because some plugins ignore the lower bound, and the in-memory plugin ignores an upper
    /// bound of zero.
    /// </summary>
    private async Task<SelectedSnapshot?> LoadCoreAsync(string id, long from, long to)
    {
        if (_snapshots is null || to < from) return null;
        var criteria = new SnapshotSelectionCriteria(to, DateTime.MaxValue, from);
        var responses = await AskAsync(_snapshots, _ => new LoadSnapshot(id, criteria, to)).ConfigureAwait(false);
        var found = ((LoadSnapshotResult)responses[0]).Snapshot;
        return found?.Metadata.SequenceNr >= from && found.Metadata.SequenceNr <= to ? found : null;
    }

    private async Task AppendAsync(List<CopiedEvent> events, IReadOnlyDictionary<string, long> stored)
    {
        List<RecordWrite> records = [];
        Dictionary<RecordWrite, JournalItem> items = [];
        Dictionary<string, long> queued = [];
        foreach (var next in events)
        {
            var item = new JournalItem(next.Event.PersistenceId, next.Event.SequenceNr);
            _verifier.RequireRoundTrip(next.Event.Payload, item);
            var write = Serialize(next, item);
            var highest = queued.GetValueOrDefault(item.PersistenceId, stored[item.PersistenceId]);
            var record = new RecordWrite(item.PersistenceId, highest, default);
            record.Add(write.Events, write.SizeBytes);
            records.Add(record);
            items[record] = item;
            queued[item.PersistenceId] = item.SequenceNr;
        }

        await CopyErrors.AddContextAsync(_quorum!.Records.WriteInOrderAsync(records), $"write to {Name}").ConfigureAwait(false);
        if (records.Find(record => record.Task.Exception is not null) is { } failed)
            await CopyErrors.AddContextAsync(failed.Task, $"write {items[failed]} to {Name}").ConfigureAwait(false);
    }

    private SerializedWrite Serialize(CopiedEvent next, JournalItem item)
    {
        try
        {
            return _quorum!.Serialize(new(next.ToWrite()));
        }
        catch (QuorumException e) when (e.Error == QuorumError.TooLarge)
        {
            throw CopyErrors.TooLarge(e, Name, item);
        }
    }

    private async Task<List<object>> ReplayWithDiagnosisAsync(string id, long from, long to)
    {
        try
        {
            return await ReplayAsync(id, from, to).ConfigureAwait(false);
        }
        catch (Exception e) when (CopyErrors.MayBeCausedByOneItem(e))
        {
            throw await CopyErrors.DiagnoseAsync(e, Name, new(id, from), to, last => ReplayAsync(id, from, last)).ConfigureAwait(false);
        }
    }

    private Task<List<object>> ReplayAsync(string id, long from, long to) =>
        AskAsync(_journal, self => new ReplayMessages(from, to, PageEvents, id, self), responses: int.MaxValue);

    /// <summary>
    /// Sends a request to a plugin and collects its responses. Cancellation is checked only before sending, so that no write is still in
    /// flight when the copy is resumed.
    /// </summary>
    private async Task<List<object>> AskAsync(IActorRef plugin, Func<IActorRef, object> request, int responses = 1)
    {
        _cancellation.ThrowIfCancellationRequested();
        var result = new TaskCompletionSource<List<object>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = _system.ActorOf(Props.Create<ResponseCollector>(result, responses));
        try
        {
            plugin.Tell(request(collector), collector);
            return await result.Task.WaitAsync(s_timeout).ConfigureAwait(false);
        }
        catch (TimeoutException e) when (!result.Task.IsCompleted)
        {
            throw new TimeoutException($"{plugin.Path.Name} has not responded for {s_timeout.TotalMinutes} minutes. Check the log.", e);
        }
        finally
        {
            _system.Stop(collector);
        }
    }

    private sealed class ResponseCollector(TaskCompletionSource<List<object>> result, int expected) : UntypedActor
    {
        private readonly List<object> _responses = [];

        protected override void OnReceive(object message)
        {
            if (result.Task.IsCompleted) return;
            _responses.Add(message);
            var failure = message switch
            {
                ReplayMessagesFailure failed => failed.Cause,
                WriteMessagesFailed failed => failed.Cause,
                WriteMessageRejected failed => failed.Cause,
                DeleteMessagesFailure failed => failed.Cause,
                LoadSnapshotFailed failed => failed.Cause,
                SaveSnapshotFailure failed => failed.Cause,
                _ => null,
            };
            if (failure is not null) result.SetException(failure);
            else if (message is RecoverySuccess || _responses.Count == expected) result.SetResult(_responses);
        }

        protected override void PostStop() => result.TrySetCanceled();
    }
}
