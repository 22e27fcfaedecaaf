using ActorQuorum.Cli.Client;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Journals;

/// <summary>Reaches all clusters of a journal from any one of them, with the same login and certificates.</summary>
internal sealed class JournalConnection : IDisposable
{
    private readonly EtcdClient _entry;
    private readonly List<EtcdClient> _others = [];
    private readonly Dictionary<string, string[]> _given;

    private JournalConnection(EtcdClient entry, string entryName, PersistenceKeys keys, Dictionary<string, string[]> given, bool isTolerant)
    {
        _entry = entry;
        _given = given;
        EntryName = entryName;
        var named = given.ToDictionary(cluster => cluster.Key, cluster => Connect(cluster.Value).Store());
        named.TryAdd(entryName, entry.Store());
        var links = new ClusterLinks(named, cluster => Connect(cluster.Endpoints.Split(',')).Store());
        Router = new(links, keys) { ToleratesEmptyFirst = isTolerant };
    }

    /// <summary>The name of the cluster that the command's endpoints lead to.</summary>
    public string EntryName { get; }

    public JournalRouter Router { get; }

    /// <param name="entry">Any cluster of the journal. The caller disposes it.</param>
    /// <param name="keys">The journal.</param>
    /// <param name="given">Endpoints that replace those in the map.</param>
    /// <param name="isTolerant">See <see cref="JournalRouter.ToleratesEmptyFirst"/>.</param>
    public static async Task<JournalConnection> OpenAsync(
        EtcdClient entry, PersistenceKeys keys, Dictionary<string, string[]> given, bool isTolerant = false)
    {
        var (name, map) = await IdentifyAsync(entry.Store(), keys);
        var connection = new JournalConnection(entry, name, keys, given, isTolerant);
        if (map is not null) await connection.Router.AdoptAsync(map);
        return connection;
    }

    /// <summary>Returns a client that ends with this connection.</summary>
    public EtcdClient Connect(IReadOnlyList<string> endpoints)
    {
        var client = _entry.ForOtherCluster(endpoints);
        lock (_others) _others.Add(client);
        return client;
    }

    /// <summary>Throws if the given endpoints would replace a cluster that still serves the journal at the recorded ones.</summary>
    public async Task RequireFormerStoppedAsync(string name)
    {
        var replacement = Router.Current?.Parts.FirstOrDefault(part => part.Name == name);
        if (!_given.ContainsKey(name) || replacement is not { Cluster: { Endpoints.Length: > 0 } cluster }) return;
        var recorded = new Dictionary<string, QuorumStore> { [name] = Connect(cluster.Endpoints.Split(',')).Store() };
        var former = new JournalRouter(new(recorded), Router.Keys).Open(cluster);
        var (answer, _) = await replacement.ReadShareAsync(replacement.Unqueued, CancellationToken.None);
        try
        {
            var (found, _) = await former.ReadShareAsync(former.Unqueued, CancellationToken.None);
            var isServing = former.FindShare(found) is { } share && share.Id == cluster.Id && share.RaftId == former.GetRaftId(found);
            if (!isServing || former.GetRaftId(found) == replacement.GetRaftId(answer)) return;
        }
        catch (QuorumException)
        {
            // It has stopped, as far as this machine can tell.
            return;
        }

        throw new QuorumException(
            QuorumError.Refused, $"cluster '{name}' still serves the journal at {cluster.Endpoints}. Stop it before you replace it.");
    }

    public void Dispose() => _others.ForEach(client => client.Dispose());

    private static async Task<(string Name, JournalMap? Map)> IdentifyAsync(QuorumStore store, PersistenceKeys keys)
    {
        var both = StoreReader.Request(keys.All with { Start = keys.Share.Memory }, limit: 2);
        var (found, _) = await store.RangeAsync(both, CancellationToken.None);
        if (found.Kvs is not [var stored, var next] || stored.Key != keys.Share) return (JournalMap.FirstName, null);
        var map = JournalMap.Decode(next.Key.Span, next.Value.Span);
        var number = map.Find(JournalShare.Decode(stored.Key.Span, stored.Value.Span).Id);

        // A cluster that is being added has no name yet. No cluster can have this one.
        return (number < 0 ? "(new)" : map.Clusters[number].Name, map);
    }
}
