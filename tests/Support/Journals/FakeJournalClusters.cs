using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// The fake clusters of one journal, each created on first use at an endpoint that is its name. Tests can count, pause or fail requests.
/// </summary>
/// <param name="create">Creates an empty cluster with a given ID, and so chooses its store.</param>
/// <param name="level">The initial <see cref="Level"/>.</param>
internal class FakeJournalClusters(Func<ulong, FakeJournalCluster> create, int level)
{
    private readonly Lock _gate = new();
    private ulong _lastClusterId;

    public static string LateId { get; } =
        Enumerable.Range(0, 100_000).Select(i => $"late-{i}").First(id => SliceRange.GetSlice(id) == SliceRange.Count - 1);

    public Dictionary<string, FakeJournalCluster> Clusters { get; } = [];

    /// <summary>The <see cref="FakeJournalCluster.Level"/> of new clusters.</summary>
    public int Level { get; private set; } = level;

    public Dictionary<string, int> Requests { get; } = [];

    public Dictionary<string, long> CommandBytes { get; } = [];

    /// <summary>Gets the endpoint of each request, and can throw.</summary>
    public Action<string> OnRequest { get; set; } = _ => { };

    /// <summary>Gets each command before its cluster does, and can throw.</summary>
    public Action<FakeJournalCluster, ReadOnlyMemory<byte>>? OnCommand { get; set; }

    /// <summary>The addresses that answer no request.</summary>
    public HashSet<string> Stopped { get; } = [];

    /// <summary>If false, only appends can change the records of IDs.</summary>
    public bool TakesChanges { get; set; } = true;

    /// <summary>The clusters reject a read with a higher limit.</summary>
    public int MaxPageKeys { get; set; } = int.MaxValue;

    public FakeJournalCluster this[string name]
    {
        get => Clusters.TryGetValue(name, out var found) ? found : Clusters[name] = Create();
        set => Clusters[name] = value;
    }

    /// <summary>Returns a persistence ID in a slice that the cluster owns.</summary>
    public static string FindId(JournalMap map, string cluster, string prefix = "id") => Enumerable.Range(0, 100_000)
        .Select(i => $"{prefix}-{i}").First(id => map.Clusters[map.GetOwner(SliceRange.GetSlice(id))].Name == cluster);

    public void Upgrade(int next)
    {
        Level = Math.Min(next, FeatureLevel.Current);
        foreach (var cluster in Clusters.Values) cluster.Level = Level;
    }

    public void Restore(string name, Func<ulong, FakeJournalCluster> backup) => Clusters[name] = backup(++_lastClusterId);

    public QuorumStore Open(string name, Func<Task>? beforeRequest = null) => new(new Gateway(this, name, beforeRequest));

    public ClusterConnections Link(IEnumerable<string> named, Func<Task>? beforeRequest = null) =>
        new(named.ToDictionary(name => name, name => Open(name, beforeRequest)), cluster => Open(cluster.Endpoints, beforeRequest));

    /// <summary>Starts a process. It names the first cluster and the given ones, and finds the others in the map.</summary>
    public JournalProcess Start(params string[] named) => new(new(Link(["first", .. named]), TestEvents.Keys));

    public Task<JournalMap> AddAsync(string name, string? relieves = null) =>
        new JournalGrowth(Start().Router) { FirstEndpoints = "first" }.AddAsync(name, name, relieves, default);

    public Task<JournalMap> AcceptAsync(string name, params string[] named) =>
        new JournalGrowth(new(Link(["first", .. named]), TestEvents.Keys) { AcceptsAnyMap = true }).AcceptAsync(name, null, default);

    private FakeJournalCluster Create()
    {
        var cluster = create(++_lastClusterId);
        cluster.Level = Level;
        return cluster;
    }

    /// <summary>Below level 10, a delete of events in a former owner writes the markers first.</summary>
    private async Task WriteMarkersAsync(string name, ReadOnlyMemory<byte> command)
    {
        if (this[name].Level >= FeatureLevel.IdRecords || command.Span[1] != (byte)CommandKind.ChangeJournal) return;
        Command.TryDecode(command, out _, out var request);
        if (JournalChange.Read(request) is not { Step: DeleteEventsStep { RequiresOwnership: false } step } change) return;
        if (step.To == DeleteEventsStep.Erasing || step is { Batch: null, Trim: null }) return;
        var topology = await new JournalRouter(Link(Clusters.Keys), change.Keys).GetTopologyAsync(default);
        await DeleteMarkers.WriteAsync(topology, topology.Clusters.Single(cluster => cluster.Name == name), step.Id, default);
    }

    private sealed class Gateway(FakeJournalClusters clusters, string name, Func<Task>? beforeRequest) : IStoreGateway
    {
        public ulong ClusterId => clusters[name].ClusterId;

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) => SendAsync(async () =>
        {
            if (!clusters.TakesChanges && command.Kind == CommandKind.ChangeJournal)
                throw new QuorumException(QuorumError.Refused, "the cluster has no room");
            clusters.OnCommand?.Invoke(clusters[name], command.ToCommand());
            await clusters.WriteMarkersAsync(name, command.ToCommand());
            return await clusters[name].ProposeAsync(command, cancellationToken);
        }, command.Message.Length, cancellationToken);

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            SendAsync(() => IsTooLarge(query)
                ? throw new QuorumException(QuorumError.Refused, "the answer is too large")
                : clusters[name].QueryAsync(query, consistency, cancellationToken), commandBytes: 0, cancellationToken);

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            throw new NotSupportedException("This fake supports only current queries.");

        private bool IsTooLarge(StoreRequest query) => clusters.MaxPageKeys < int.MaxValue
            && RangeRequest.Parser.ParseFrom(query.Message.Span).Limit > clusters.MaxPageKeys;

        private async Task<CommandResult> SendAsync(Func<Task<CommandResult>> send, int commandBytes, CancellationToken cancellationToken)
        {
            if (beforeRequest is not null) await beforeRequest().WaitAsync(cancellationToken).AnyContext();
            Task<CommandResult> response;
            lock (clusters._gate)
            {
                clusters.OnRequest(name);
                if (clusters.Stopped.Contains(name)) throw new QuorumException(QuorumError.NoLeader, "the cluster is down");
                clusters.Requests[name] = clusters.Requests.GetValueOrDefault(name) + 1;
                clusters.CommandBytes[name] = clusters.CommandBytes.GetValueOrDefault(name) + commandBytes;
                response = send();
            }

            return await response.AnyContext();
        }
    }
}
