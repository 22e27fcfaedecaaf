using ActorQuorum.Copies;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.PropertyTests.Rollbacks;

/// <summary>Applications that keep running during a rollback. Each application's own client must detect the rollback.</summary>
internal sealed class Observers
{
    public const string Key = "config";
    public const string PersistenceId = "account";
    public const string Projection = "balances";

    private readonly SimulatedCluster _cluster;

    public Observers(SimulatedCluster cluster, bool continuesAfterRestore)
    {
        _cluster = cluster;
        Watch = Follow("watch", WatchAsync);
        TagQuery = Follow("by-tag", program => ToValues(Query(program).ByTagAsync(null, 0)));
        IdQuery = Follow("by-id", program => ToValues(Query(program).ByPersistenceIdAsync(PersistenceId, 1, long.MaxValue)));
        cluster.StartProgram("copy", program => { Copy = new(program.Store, StoreRange.StartingWith(Key)); });
        Replicas = [.. Enumerable.Range(1, cluster.Random.Next(1, 3)).Select(number => cluster.StartProgram($"replica{number}", Project))];

        Task Project(ProgramContext program)
        {
            var projection = new ProjectionSettings(Projection, OpenJournal(program), program.Store, Tag: null, call =>
            {
                ReadModel.UnionWith(call.Events.Select(found => found.Event.Timestamp));
                return Task.CompletedTask;
            })
            {
                ContinuesAfterRestore = continuesAfterRestore,
                MaxBackoff = TimeSpan.FromSeconds(1),
                Failed = problem => HasProjectionStopped |= problem.NeedsDecision,
            };
            return new ProjectionProcess(projection, workers: 1, TimeSpan.FromSeconds(10)).RunAsync(default, default);
        }
    }

    public static PersistenceKeys Keys { get; } = new("actorquorum");

    public Reader Watch { get; }

    public Reader TagQuery { get; }

    public Reader IdQuery { get; }

    public LocalCopy? Copy { get; private set; }

    public SimulatedProgram[] Replicas { get; }

    /// <summary>The values that the projection has written to a database outside the cluster.</summary>
    public SortedSet<long> ReadModel { get; } = [];

    public bool HasProjectionStopped { get; private set; }

    public static JournalRouter OpenJournal(ProgramContext program) =>
        new(new(new Dictionary<string, QuorumStore> { [JournalMap.FirstClusterName] = program.Store }), Keys);

    private static JournalQueries Query(ProgramContext program) => new(program.Store, Keys, isLive: true);

    private static async IAsyncEnumerable<long> WatchAsync(ProgramContext program)
    {
        await foreach (var changes in program.Store.WatchAsync(StoreRange.StartingWith(Key)))
            yield return changes.Changes[0].Entry!.Value.Length;
    }

    private static async IAsyncEnumerable<long> ToValues(IAsyncEnumerable<IEnumerable<FoundEvent>> pages)
    {
        await foreach (var page in pages)
            foreach (var found in page)
                yield return found.Event.Timestamp;
    }

    private Reader Follow(string name, Func<ProgramContext, IAsyncEnumerable<long>> open)
    {
        var reader = new Reader(name);

        // A slow consumer is busy during the rollback, and finds new events when it reads again. Its local copy keeps its client connected.
        var handlingTime = TimeSpan.FromSeconds(name != "watch" && _cluster.Random.Next(3) == 0 ? 6 : 0);
        _cluster.StartProgram(name, async program =>
        {
            try
            {
                var copy = handlingTime > TimeSpan.Zero ? new LocalCopy(program.Store, StoreRange.StartingWith(Key)) : null;
                await foreach (var value in open(program))
                {
                    reader.Values.Add(value);
                    await Task.Delay(handlingTime, program.Time);
                }

                copy?.Dispose();
            }
            catch (Exception e) when (e is CompactedException or UnknownOffsetException)
            {
                reader.Error = e;
            }
        });
        return reader;
    }

    internal sealed class Reader(string name)
    {
        public List<long> Values { get; } = [];

        public Exception? Error { get; set; }

        public override string ToString() => $"{name} with [{string.Join(", ", Values)}] and {Error?.Message ?? "no error"}";
    }
}
