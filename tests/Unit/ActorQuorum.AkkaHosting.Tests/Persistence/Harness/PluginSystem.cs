using System.Collections.Immutable;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Serialization;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>An actor system that is set up with plain HOCON. A test talks to its plugins as a persistent actor would.</summary>
internal sealed class PluginSystem : IAsyncDisposable
{
    private readonly QuorumStore _store;
    private readonly Lazy<ActorMaterializer> _materializer;

    public PluginSystem(
        QuorumStore store, string? keyPrefix = null, string settings = "", Config? more = null, JournalClusters? clusters = null,
        SerializationSetup? serializers = null)
    {
        (_store, KeyPrefix) = (store, keyPrefix ?? Guid.NewGuid().ToString("n")[..8]);
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.journal.actorquorum.replay-filter.mode = off
            {{settings}}
            """).WithFallback(new QuorumPersistenceOptions { KeyPrefix = KeyPrefix }.ToConfig()).WithFallback(more ?? Config.Empty);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), new QuorumSetup(store), clusters ?? new());
        System = ActorSystem.Create("bank", serializers is null ? setup : setup.And(serializers));
        _materializer = new(() => System.Materializer());
    }

    public ActorSystem System { get; }

    public string KeyPrefix { get; }

    /// <summary>The plugins that get the writes, replays and snapshots.</summary>
    public PersistencePlugins Ids { get; set; } = PersistencePlugins.Quorum();

    public string Root => $"akka-persistence/{KeyPrefix}/";

    public QuorumReadJournal Queries => System.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);

    private IActorRef Journal => Akka.Persistence.Persistence.Instance.Apply(System).JournalFor(Ids.Journal);

    public static AtomicWrite Atomic(string id, long first, params IEnumerable<object> events) => new(
        events.Select(IPersistentRepresentation (payload, i) => new Persistent(payload, first + i, id, writerGuid: "w")).ToImmutableList());

    /// <summary>Returns the journal's answer for each event.</summary>
    public async Task<List<object>> TryWriteAsync(params AtomicWrite[] writes)
    {
        var inbox = new Inbox(System);
        Journal.Tell(new WriteMessages(writes, inbox.Ref, 1));
        await inbox.NextAsync();
        List<object> answers = [];
        while (answers.Count < writes.Sum(write => write.Size)) answers.Add(await inbox.NextAsync());
        return answers;
    }

    public async Task WriteAsync(params AtomicWrite[] writes)
    {
        foreach (var answer in await TryWriteAsync(writes))
            ((answer as WriteMessageFailure)?.Cause ?? (answer as WriteMessageRejected)?.Cause).ShouldBeNull();
    }

    public Task WriteAsync(string id, long first, params IEnumerable<object> events) => WriteAsync(Atomic(id, first, events));

    public async Task<Exception> FailToWriteAsync(string id, long first, params IEnumerable<object> events) =>
        (await TryWriteAsync(Atomic(id, first, events)))[0].ShouldBeOfType<WriteMessageFailure>().Cause;

    public async Task<Replay> ReplayAsync(string id, long from = 0, long to = long.MaxValue, long max = long.MaxValue)
    {
        var inbox = new Inbox(System);
        Journal.Tell(new ReplayMessages(from, to, max, id, inbox.Ref));
        List<IPersistentRepresentation> events = [];
        while (true)
        {
            switch (await inbox.NextAsync())
            {
                case ReplayedMessage replayed: events.Add(replayed.Persistent); break;
                case RecoverySuccess success: return new(events, success.HighestSequenceNr);
                case ReplayMessagesFailure failure: throw failure.Cause;
            }
        }
    }

    public async Task DeleteAsync(string id, long to)
    {
        var inbox = new Inbox(System);
        Journal.Tell(new DeleteMessagesTo(id, to, inbox.Ref));
        (await inbox.NextAsync()).ShouldBeOfType<DeleteMessagesSuccess>().ToSequenceNr.ShouldBe(to);
    }

    public async Task<T> AskSnapshotsAsync<T>(object request)
    {
        var inbox = new Inbox(System);
        Akka.Persistence.Persistence.Instance.Apply(System).SnapshotStoreFor(Ids.SnapshotStore).Tell(request, inbox.Ref);
        return (await inbox.NextAsync()).ShouldBeOfType<T>();
    }

    public Task SaveAsync(string id, long sequenceNr, object snapshot, DateTime? time = null) =>
        AskSnapshotsAsync<SaveSnapshotSuccess>(new SaveSnapshot(new(id, sequenceNr, time ?? DateTime.UtcNow), snapshot));

    public async Task<SelectedSnapshot?> LoadAsync(string id, SnapshotSelectionCriteria? criteria = null, long to = long.MaxValue) =>
        (await AskSnapshotsAsync<LoadSnapshotResult>(new LoadSnapshot(id, criteria ?? SnapshotSelectionCriteria.Latest, to))).Snapshot;

    public async Task<IImmutableList<T>> ToListAsync<T>(Source<T, NotUsed> source) =>
        await source.RunWith(Sink.Seq<T>(), _materializer.Value).InTime();

    public async Task<object[]> GetEventsAsync(Source<EventEnvelope, NotUsed> source) =>
        [.. (await ToListAsync(source)).Select(envelope => envelope.Event)];

    public RunningQuery<T> Start<T>(Source<T, NotUsed> source) => new(source, _materializer.Value);

    /// <summary>Returns the letter after the prefix for each stored key. Omits the two keys that only number the events.</summary>
    public async Task<string> GetKeyKindsAsync() => string.Concat(
        (await _store.RangeAsync(StoreRange.StartingWith(Root), 100_000)).Entries
            .Select(entry => (char)entry.Key.Span[Root.Length]).Where(kind => kind is not ('o' or 'v')));

    public async ValueTask DisposeAsync() => await System.Terminate().InTime();
}

internal sealed record Replay(List<IPersistentRepresentation> Events, long Highest)
{
    public long[] SequenceNrs => [.. Events.Select(next => next.SequenceNr)];

    public object[] Payloads => [.. Events.Select(next => next.Payload)];
}
