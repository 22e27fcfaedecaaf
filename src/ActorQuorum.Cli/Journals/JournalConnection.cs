using ActorQuorum.Cli.Client;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Reaches all clusters of a journal from any one of them. An address in the map is only a hint, because any writer of the journal can
/// change it. So the login goes only to the addresses that the operator has given.
/// </summary>
internal sealed class JournalConnection : IDisposable
{
    public const string NoLoginAdvice =
        "It requires a login, but its endpoints come only from the journal's map. If you trust them, pass --cluster or --trust-map.";

    private readonly EtcdClient _entry;
    private readonly List<EtcdClient> _others = [];
    private readonly NamedClusters _given;

    private JournalConnection(EtcdClient entry, string entryName, PersistenceKeys keys, NamedClusters given, bool takesAnyMap)
    {
        _entry = entry;
        _given = given;
        EntryName = entryName;
        var named = given.Endpoints.ToDictionary(cluster => cluster.Key, cluster => Connect(cluster.Value).Store());
        named.TryAdd(entryName, entry.Store());
        var links = new ClusterLinks(named, cluster => Connect(cluster.Endpoints.Split(',')).Store());
        Router = new(links, keys) { TakesAnyMap = takesAnyMap };
    }

    /// <summary>The name of the cluster that the command's endpoints lead to.</summary>
    public string EntryName { get; }

    public JournalRouter Router { get; }

    /// <param name="entry">Any cluster of the journal. The caller disposes it.</param>
    /// <param name="keys">The journal.</param>
    /// <param name="given">The other clusters that the operator has named.</param>
    /// <param name="takesAnyMap">See <see cref="JournalRouter.TakesAnyMap"/>.</param>
    public static async Task<JournalConnection> OpenAsync(EtcdClient entry, PersistenceKeys keys, NamedClusters given, bool takesAnyMap)
    {
        var (name, map, isRestored) = await IdentifyAsync(entry.Store(), keys);
        var connection = new JournalConnection(entry, name, keys, given, takesAnyMap);
        if (isRestored && !takesAnyMap)
        {
            using (connection) throw ClusterErrors.Restored(connection.Router.Open(new(0, name, "")));
        }

        if (map is not null) await connection.Router.AdoptAsync(map);
        return connection;
    }

    /// <summary>The cluster that the command's endpoints lead to.</summary>
    public QuorumStore EntryStore => _entry.Store();

    /// <summary>Opens another journal of the same clusters.</summary>
    public Task<JournalConnection> OpenOtherAsync(PersistenceKeys keys) => OpenAsync(_entry, keys, _given, takesAnyMap: false);

    /// <summary>Returns the client of a cluster. It ends with this connection.</summary>
    public EtcdClient Connect(string name, IReadOnlyList<string> recorded)
    {
        if (_given.Endpoints.TryGetValue(name, out var endpoints)) return Connect(endpoints);
        return name == EntryName ? _entry : Connect(recorded);
    }

    private EtcdClient Connect(IReadOnlyList<string> endpoints)
    {
        var allowed = _entry.Endpoints.Select(endpoint => endpoint.Address).Concat(_given.Endpoints.Values.SelectMany(list => list));
        List<string> trusted = [.. _given.TrustsMap || !_entry.HasLogin ? endpoints : endpoints.Intersect(allowed)];
        var client = trusted.Count > 0 ? _entry.ForOtherCluster(trusted) : _entry.ForOtherCluster(endpoints, logsIn: false);
        lock (_others) _others.Add(client);
        return client;
    }

    public void Dispose() => _others.ForEach(client => client.Dispose());

    private static async Task<(string Name, JournalMap? Map, bool IsRestored)> IdentifyAsync(QuorumStore store, PersistenceKeys keys)
    {
        var both = StoreReader.Request(keys.All with { Start = keys.Share.Memory }, limit: 2);
        var (found, _) = await store.RangeAsync(both, CancellationToken.None);
        if (found.Kvs is not [var stored, var next] || stored.Key != keys.Share) return (JournalMap.FirstName, null, false);
        var map = JournalMap.Decode(next.Key.Span, next.Value.Span);
        var share = JournalShare.Decode(stored.Key.Span, stored.Value.Span);
        var number = map.Find(share.Id);

        // A cluster that is being added has no name yet. No cluster can have this one.
        return (number < 0 ? "(new)" : map.Clusters[number].Name, map, share.RaftId != (long)found.Header.ClusterId);
    }
}
