using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>The fake clusters of one journal, addressed by their names. A test can pause or fail a process at any request.</summary>
internal sealed class FakeJournal(Random random, int level = FeatureLevel.Current)
{
    private ulong _lastRaftId;

    /// <summary>The journal, and the snapshot store if it has its own prefix.</summary>
    public PersistenceKeys[] Keys { get; init; } = random.OneIn(3) ? [new("events"), new("states")] : [new("events")];

    public Dictionary<string, FakeJournalCluster> Clusters { get; } = [];

    /// <summary>The feature level of new clusters.</summary>
    public int Level { get; private set; } = level;

    /// <summary>The number of changes in all clusters.</summary>
    public long Revisions => Clusters.Values.Sum(cluster => cluster.Revision - 1);

    /// <summary>Gets each command before its cluster does, and can throw.</summary>
    public Action<FakeJournalCluster, ReadOnlyMemory<byte>>? OnCommand { get; set; }

    /// <summary>The addresses that answer no request.</summary>
    public HashSet<string> Stopped { get; } = [];

    /// <summary>If false, only appends can change the records of IDs.</summary>
    public bool TakesChanges { get; set; } = true;

    /// <summary>The clusters reject a read with a higher limit.</summary>
    public int MaxPageKeys { get; set; } = int.MaxValue;

    public FakeJournalCluster this[string name] =>
        Clusters.TryGetValue(name, out var found) ? found : Clusters[name] = new FakeJournalCluster(++_lastRaftId).Raise(Level);

    /// <summary>Runs the rounds of a test on one thread, in virtual time.</summary>
    public static void Run(ulong seed, int rounds, Func<Random, Task> round)
    {
        var cluster = new SimulatedCluster(1, seed);
        var random = new Random((int)seed);
        for (var i = 0; i < rounds; i++) cluster.Run(_ => round(random), withinSeconds: 3000);
    }

    public static async Task<bool> SucceedsAsync(Task work)
    {
        try
        {
            await work;
            return true;
        }
        catch (QuorumException)
        {
            return false;
        }
    }

    public void Upgrade(int next)
    {
        Level = Math.Min(next, FeatureLevel.Current);
        foreach (var cluster in Clusters.Values) cluster.Raise(Level);
    }

    public void Restore(string name, Func<ulong, FakeJournalCluster> backup) => Clusters[name] = backup(++_lastRaftId);

    public async Task RestoreAndAcceptAsync(string name, Func<ulong, FakeJournalCluster> backup)
    {
        Restore(name, backup);
        foreach (var keys in Clusters.Count > 1 ? Keys : [])
            await new JournalGrowth(new(Link(Clusters.Keys), keys) { TakesAnyMap = true }).AcceptAsync(name, null, default);
    }

    public QuorumStore Open(string name, Func<Task>? beforeRequest = null) => new(new Gateway(this, name, beforeRequest));

    public ClusterLinks Link(IEnumerable<string> named, Func<Task>? beforeRequest = null) =>
        new(named.ToDictionary(name => name, name => Open(name, beforeRequest)), cluster => Open(cluster.Endpoints, beforeRequest));

    public PluginProcess Connect(Func<Task>? beforeRequest = null) => new(Keys, keys => new(Link(["first"], beforeRequest), keys));

    /// <summary>Returns a process that names all clusters, so it has no map before its first request.</summary>
    public PluginProcess ConnectToAll() => new(Keys, keys => new(Link(Clusters.Keys), keys));

    /// <summary>Returns the stored keys of some kinds, from all clusters.</summary>
    public List<KeyValue> List(string letters) =>
    [
        .. from cluster in Clusters.Values
           from keys in Keys
           from letter in letters
           from entry in cluster.List(PersistenceKeys.WithPrefix(keys.Key(letter)))
           select entry,
    ];

    /// <summary>Returns a hook that holds a process at a random request, while other work runs.</summary>
    public Func<Task> Overtake(Func<Task> work, int within = 32)
    {
        var requestsLeft = random.Next(within >> random.Next(3));
        var running = Task.CompletedTask;
        return () => requestsLeft-- == 0 ? running = RunAsync() : running;

        async Task RunAsync()
        {
            try
            {
                await work();
            }
            catch (QuorumException e)
            {
                throw new InvalidOperationException("The work that overtakes has failed.", e);
            }
        }
    }

    /// <summary>Returns a hook that fails all requests from a random one on.</summary>
    public Func<Task> Interrupt(int within = 32)
    {
        var requestsLeft = random.Next(within >> random.Next(3));
        return () => requestsLeft-- > 0 ? Task.CompletedTask : throw new QuorumException(QuorumError.Stopped, "the process has stopped");
    }

    /// <summary>A hook that fails all requests once an erasure has marked its persistence ID.</summary>
    public Task InterruptErasure() => List("h").Exists(head => IdRecord.Decode(head).IsErasing)
        ? throw new QuorumException(QuorumError.Stopped, "the process has stopped")
        : Task.CompletedTask;

    /// <summary>Runs work that is interrupted, and that is often interrupted again while it recovers from the first attempt.</summary>
    public async Task InterruptRepeatedlyAsync(int within, Func<Func<Task>, Task> work)
    {
        for (var attempts = random.Next(1, 4); attempts > 0; attempts--)
            if (await SucceedsAsync(work(Interrupt(within)))) return;
    }

    /// <summary>Adds a cluster. Half of the moves stop before all records have arrived.</summary>
    public async Task GrowAsync()
    {
        if (this["first"].Level < FeatureLevel.JournalClusters || Clusters.Count == 4) return;
        var name = $"c{Clusters.Count}";
        var relieved = random.OneIn(4) ? null : Clusters.Keys.Last();
        var observer = OnCommand;
        foreach (var router in Connect().Routers)
        {
            var changesLeft = random.OneIn(2) ? int.MaxValue : random.Next(3);
            OnCommand = (cluster, command) =>
            {
                observer?.Invoke(cluster, command);
                if (command.Span[1] == (byte)CommandKind.ChangeJournal && changesLeft-- <= 0)
                    throw new QuorumException(QuorumError.Stopped, "the tool has stopped");
            };
            var adding = new JournalGrowth(router) { FirstEndpoints = "first" }.AddAsync(name, name, relieved, default);
            if (!await SucceedsAsync(adding) && changesLeft >= 0) await adding;
        }

        OnCommand = observer;
    }

    private sealed class Gateway(FakeJournal site, string name, Func<Task>? beforeRequest) : IStoreGateway
    {
        public ulong ClusterId => site[name].RaftId;

        public async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
        {
            if (beforeRequest is not null) await beforeRequest().WaitAsync(cancellationToken).AnyContext();
            RequireRunning();
            if (!site.TakesChanges && command.Span[1] == (byte)CommandKind.ChangeJournal)
                throw new QuorumException(QuorumError.Refused, "the cluster has no room");
            site.OnCommand?.Invoke(site[name], command);
            return site[name].Propose(command);
        }

        public async Task<CommandResult> QueryAsync(
            ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
        {
            if (beforeRequest is not null) await beforeRequest().WaitAsync(cancellationToken).AnyContext();
            RequireRunning();
            if (site.MaxPageKeys < int.MaxValue && Command.TryDecode(query, out _, out var request)
                && RangeRequest.Parser.ParseFrom(request.Span).Limit > site.MaxPageKeys)
                throw new QuorumException(QuorumError.Refused, "the answer is too large");
            return site[name].Query(query);
        }

        public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
            throw new NotSupportedException("This fake supports only current queries.");

        private void RequireRunning()
        {
            if (site.Stopped.Contains(name)) throw new QuorumException(QuorumError.NoLeader, "the cluster is down");
        }
    }
}
