using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>Several state machines, each at an endpoint with the name of its cluster. It counts their requests.</summary>
internal sealed class ClustersRig
{
    private readonly Dictionary<string, JournalRig> _clusters = [];
    private readonly Lock _gate = new();

    public Dictionary<string, int> Requests { get; } = [];

    public Dictionary<string, long> CommandBytes { get; } = [];

    /// <summary>Gets the endpoint of each request, and can throw.</summary>
    public Action<string> OnRequest { get; set; } = _ => { };

    public JournalRig this[string endpoint]
    {
        get => _clusters.TryGetValue(endpoint, out var rig) ? rig : _clusters[endpoint] = new() { ClusterId = (ulong)_clusters.Count + 1 };
        set => _clusters[endpoint] = value;
    }

    /// <summary>Returns an id in a slice that a cluster has.</summary>
    public static string FindId(JournalMap map, string cluster, string prefix = "id") => Enumerable.Range(0, 100_000)
        .Select(i => $"{prefix}-{i}").First(id => map.Clusters[map.GetOwner(SliceRange.GetSlice(id))].Name == cluster);

    public static string LateId { get; } =
        Enumerable.Range(0, 100_000).Select(i => $"late-{i}").First(id => SliceRange.GetSlice(id) == SliceRange.Count - 1);

    public QuorumStore Open(string endpoint) => new(new Gateway(this, endpoint));

    /// <summary>Starts a process. It names the first cluster and the given ones, and finds the others in the map.</summary>
    public JournalProcess Start(params string[] named) => new(new(CreateLinks(named), TestEvents.Keys));

    public Task<JournalMap> AddAsync(string name, string? relieves = null) =>
        new JournalGrowth(Start().Router) { FirstEndpoints = "first" }.AddAsync(name, name, relieves, default);

    public Task<JournalMap> AcceptAsync(string name, params string[] named) =>
        new JournalGrowth(new(CreateLinks(named), TestEvents.Keys) { TakesAnyMap = true }).AcceptAsync(name, null, default);

    public ClusterLinks CreateLinks(params string[] named) =>
        new(named.Prepend("first").ToDictionary(name => name, Open), cluster => Open(cluster.Endpoints));

    private sealed class Gateway(ClustersRig rig, string endpoint) : IStoreGateway
    {
        public ulong ClusterId => rig[endpoint].ClusterId;

        public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            Send(command.Length, cluster => cluster.ProposeAsync(command, cancellationToken));

        public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
            Send(0, cluster => cluster.QueryAsync(query, consistency, cancellationToken));

        public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
            throw new NotSupportedException("These tests have only current queries.");

        private Task<CommandResult> Send(int bytes, Func<JournalRig, Task<CommandResult>> send)
        {
            lock (rig._gate)
            {
                rig.OnRequest(endpoint);
                rig.Requests[endpoint] = rig.Requests.GetValueOrDefault(endpoint) + 1;
                rig.CommandBytes[endpoint] = rig.CommandBytes.GetValueOrDefault(endpoint) + bytes;
                return send(rig[endpoint]);
            }
        }
    }
}

/// <summary>The journal's classes in one process. Each event has the tag "t", and its id and number as its payload.</summary>
internal sealed class JournalProcess
{
    public JournalProcess(JournalRouter router)
    {
        Router = router;
        Reader = new(router, isUrgent: true);
        Writer = new(router);
    }

    public JournalRouter Router { get; }

    public ChainReader Reader { get; }

    public SlicedWriter Writer { get; }

    public SlicedQueries Queries => new(Router, IsLive: false);

    public static RecordWrite Record(string id, long first, int count = 1) =>
        TestEvents.Record(id, first, "t", Enumerable.Range(0, count).Select(i => $"payload of {id} {first + i}"));

    public Task WriteAsync(string id, long first, int count = 1) => Writer.WriteAsync(Record(id, first, count));

    public async Task WriteAllAsync(IEnumerable<string> ids, long number)
    {
        var writes = ids.Select(id => Record(id, number)).ToList();
        await Writer.WriteInOrderAsync(writes);
        writes.ShouldAllBe(write => write.Task.IsCompletedSuccessfully);
    }

    public Task DeleteAsync(string id, long to) => new IdDeleter(Router, id, actor: null).DeleteAsync(to, mayExceed: null, default);

    public async Task<long[]> RecoverAsync(string id, long from = 1)
    {
        var recovery = await IdRecovery.BeginAsync(Router, new(id), default);
        var pages = recovery.ReplayAsync(from, recovery.Head, default);
        return await pages.SelectMany(page => page).Select(next => next.SequenceNr).ToArrayAsync();
    }

    public async Task<List<FoundEvent>> QueryAsync(string offset = "0", SliceRange? slices = null) =>
        await (Queries with { Slices = slices ?? SliceRange.All }).ByTagAsync("t", JournalPosition.Parse(offset)!)
            .SelectMany(page => page).ToListAsync();
}
