using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// A real state machine without Raft, for tests of the journal. Like a leader, it stamps appends with its cluster ID and clock.
/// The store is in memory unless a subclass replaces it, and watches end immediately.
/// </summary>
internal class FakeJournalCluster(ulong clusterId) : IStoreGateway
{
    private readonly List<Action<FakeJournalCluster>> _history = [];

    public ulong ClusterId { get; set; } = clusterId;

    public virtual KeyValueStore State => field ??= CreateStore();

    public long Revision => State.Revision;

    /// <summary>The feature level of the release that writes. Below level 10, see <see cref="OldJournalPlugin"/>.</summary>
    public int Level { get; set; } = FeatureLevel.Current;

    /// <summary>If false, only appends can change the records of persistence IDs.</summary>
    public bool TakesChanges { get; set; } = true;

    /// <summary>How many further reports of a purge name an unfinished member.</summary>
    public int PurgeReports { get; set; }

    /// <summary>The leader's clock, or null for that of the test.</summary>
    public DateTimeOffset? Now { get; set; }

    public int LargestCommandBytes { get; set; }

    /// <summary>Runs before each read through <see cref="QueryAsync"/>, with the encoded request.</summary>
    public Func<ReadOnlyMemory<byte>, Task> BeforeRead { get; set; } = _ => Task.CompletedTask;

    public QuorumStore Store => new(this);

    public JournalQueries Queries => new(Store, TestEvents.Keys, isLive: false);

    public Task WriteAsync(string id, long first, int count) => TestEvents.StoreAsync(
        Store, [.. Enumerable.Range(0, count).Select(i => TestEvents.Record(id, first + i, "t", new string('e', 100)))]);

    public async Task<List<FoundEvent>> ReadAsync(long offset = 0) =>
        await Queries.ByTagAsync("t", offset).SelectMany(page => page).ToListAsync();

    /// <summary>Returns a function that restores the current state under another cluster ID, with a gap in the revisions.</summary>
    public Func<ulong, FakeJournalCluster> SaveBackup()
    {
        var createCopy = Capture();
        return id =>
        {
            var copy = createCopy(id);
            copy.Apply(SkipRevisionsCommand.Encode(new(Target: (long)id << 20, Fallback: 2)));
            copy.Level = Level;
            return copy;
        };
    }

    /// <summary>Returns a cluster with the same state and revision, and by default with the same ID.</summary>
    public FakeJournalCluster Copy(ulong? clusterId = null) => Capture()(clusterId ?? ClusterId);

    public void Put(ByteString key, ReadOnlySpan<byte> value) =>
        Apply(Command.Encode(CommandKind.Put, new PutRequest { Key = key, Value = ByteString.CopyFrom(value) })).IsSuccess.ShouldBeTrue();

    public void Delete(KeyInterval keys) =>
        Apply(Command.Encode(CommandKind.DeleteRange, Txn.Delete(keys).RequestDeleteRange)).IsSuccess.ShouldBeTrue();

    public KeyValue? Get(ByteString key)
    {
        var request = new RangeRequest { Key = key, Revision = JournalRouting.MappedRevision };
        return RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, request)).Payload.Span).Kvs.FirstOrDefault();
    }

    public void SkipRevisions(int count) => Apply(SkipRevisionsCommand.Encode(new(Target: Revision + count, Fallback: 2)));

    public CommandResult Propose(ReadOnlyMemory<byte> command)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        LargestCommandBytes = Math.Max(LargestCommandBytes, command.Length);
        if (!TakesChanges && kind == CommandKind.ChangeJournal) throw new QuorumException(QuorumError.Refused, "no room");
        if (kind == CommandKind.PurgeJournal && JournalPurge.Read(request) is { Revision: > 0 })
            command = JournalPurge.AddReport(command, PurgeReports-- > 0 ? ["slow"] : []);
        var now = Now ?? Scheduler.Time.GetUtcNow();
        return Apply(AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, ClusterId, now) : command);
    }

    /// <summary>Applies a command without the leader's checks and stamp.</summary>
    public virtual CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _history.Add(copy => copy.Apply(command));
        return State.Apply(_history.Count, command);
    }

    public CommandResult Query(ReadOnlyMemory<byte> query) => State.View.Query(query);

    public IEnumerable<KeyValue> List(KeyInterval keys) =>
        RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, keys.ToRequest(limit: 0))).Payload.Span).Kvs;

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        Task.FromResult(
            Level < FeatureLevel.IdRecords ? OldJournalPlugin.Send(this, command.ToCommand(), Level) : Propose(command.ToCommand()));

    public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
    {
        await BeforeRead(query.ToCommand());
        return Query(query.ToCommand());
    }

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        AsyncEnumerable.Empty<StoreChanges>();

    /// <summary>Returns a function that creates a cluster with a given ID and the state at the time of this call.</summary>
    protected virtual Func<ulong, FakeJournalCluster> Capture()
    {
        var length = _history.Count;
        return id =>
        {
            var copy = new FakeJournalCluster(id);
            foreach (var step in _history[..length]) step(copy);
            return copy;
        };
    }

    private static KeyValueStore CreateStore()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Current);
        return store;
    }
}
