using ActorQuorum.Cli.Client;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Connects an <c>aq</c> command to all clusters of a sharded Akka.Persistence journal. It starts at any one of them (the entry cluster),
/// whose stored cluster map lists the others.
/// </summary>
/// <remarks>
/// Anyone who can write to the journal can change the addresses in the map. Credentials are therefore sent only to addresses given on the
/// command line, unless <c>--trust-map</c> is set.
/// </remarks>
internal sealed class JournalConnection : IDisposable
{
    public const string NoLoginAdvice =
        "It requires a login, but its endpoints come only from the journal's map. If you trust them, pass --cluster or --trust-map.";

    public const string NoCertificateAdvice =
        "The client certificate was not sent, because the endpoints come only from the journal's map. "
        + "If you trust them, pass --cluster or --trust-map";

    private readonly EtcdClient _entry;
    private readonly List<EtcdClient> _others = [];
    private readonly NamedClusters _given;

    private JournalConnection(EtcdClient entry, string entryName, PersistenceKeys keys, NamedClusters given, bool acceptsAnyMap)
    {
        _entry = entry;
        _given = given;
        EntryName = entryName;
        var named = given.Endpoints.ToDictionary(cluster => cluster.Key, cluster => Connect(cluster.Value).Store());
        named.TryAdd(entryName, entry.Store());
        var links = new ClusterConnections(named, cluster => Connect(cluster.Endpoints.Split(',')).Store());
        Router = new(links, keys) { AcceptsAnyMap = acceptsAnyMap };
    }

    /// <summary>The name of the cluster that the command's endpoints lead to.</summary>
    public string EntryName { get; }

    public JournalRouter Router { get; }

    /// <summary>Connects to the journal's clusters.</summary>
    /// <param name="entry">Any cluster of the journal. The caller disposes it.</param>
    /// <param name="keys">The journal's key prefix.</param>
    /// <param name="given">The endpoints of other clusters that were given on the command line.</param>
    /// <param name="acceptsAnyMap">
    /// Whether to continue if the entry cluster was restored from a backup, although its map may still list the original clusters.
    /// </param>
    public static async Task<JournalConnection> OpenAsync(EtcdClient entry, PersistenceKeys keys, NamedClusters given, bool acceptsAnyMap)
    {
        var (name, map, isRestored) = await IdentifyAsync(entry.Store(), keys);
        var connection = new JournalConnection(entry, name, keys, given, acceptsAnyMap);
        if (isRestored && !acceptsAnyMap)
        {
            using (connection) throw ClusterErrors.Restored(connection.Router.Open(new(0, name, "")));
        }

        if (map is not null) await connection.Router.AdoptAsync(map);
        return connection;
    }

    /// <summary>The store of the cluster at the command's endpoints.</summary>
    public QuorumStore EntryStore => _entry.Store();

    /// <summary>Opens another journal of the same clusters.</summary>
    public Task<JournalConnection> OpenOtherAsync(PersistenceKeys keys) => OpenAsync(_entry, keys, _given, acceptsAnyMap: false);

    /// <summary>
    /// Returns a client for the named cluster, which is disposed with this connection. Endpoints from the command line take precedence over
    /// those <paramref name="recorded"/> in the map.
    /// </summary>
    public EtcdClient Connect(string name, IReadOnlyList<string> recorded)
    {
        if (_given.Endpoints.TryGetValue(name, out var endpoints)) return Connect(endpoints);
        return name == EntryName ? _entry : Connect(recorded);
    }

    /// <summary>
    /// Connects with the login and the client certificate to the trusted endpoints, which are those from the command line, or all with
    /// <c>--trust-map</c>. If none is trusted, connects to all of them without credentials.
    /// </summary>
    private EtcdClient Connect(IReadOnlyList<string> endpoints)
    {
        var allowed = _entry.Endpoints.Select(endpoint => endpoint.Address).Concat(_given.Endpoints.Values.SelectMany(list => list));
        List<string> trusted = [.. _given.TrustsMap || !_entry.HasCredentials ? endpoints : endpoints.Intersect(allowed)];
        var client = trusted.Count > 0 ? _entry.ForOtherCluster(trusted) : _entry.ForUntrustedCluster(endpoints, NoCertificateAdvice);
        lock (_others) _others.Add(client);
        return client;
    }

    public void Dispose() => _others.ForEach(client => client.Dispose());

    /// <summary>
    /// Returns a cluster's name in the journal, its cluster map (null for an unsharded journal), and whether it was restored, which shows
    /// as a cluster ID that differs from the recorded one.
    /// </summary>
    private static async Task<(string Name, JournalMap? Map, bool IsRestored)> IdentifyAsync(QuorumStore store, PersistenceKeys keys)
    {
        // One range read returns two adjacent keys: this cluster's slice assignment, and the cluster map.
        var both = (keys.All with { Start = keys.Share.Memory }).ToRequest(limit: 2);
        var (found, _) = await store.RangeAsync(both, CancellationToken.None);
        if (found.Kvs is not [var stored, var entry] || stored.Key != keys.Share) return (JournalMap.FirstClusterName, null, false);
        var map = JournalMap.Decode(entry.Key.Span, entry.Value.Span);
        var assignment = SliceAssignment.Decode(stored.Key.Span, stored.Value.Span);
        var number = map.Find(assignment.Id);

        // A cluster that is still being added is not in the map yet. "(new)" is not a valid name, so it cannot collide.
        return (number < 0 ? "(new)" : map.Clusters[number].Name, map, assignment.RaftId != (long)found.Header.ClusterId);
    }
}
