using ActorQuorum.JournalFormats;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// An application's connections to the clusters of its journals. Each cluster has its own <see cref="RequestQueue"/>, so that an outage of
/// one does not block requests to the others.
/// </summary>
/// <param name="configured">The clusters that the application has configured, by name.</param>
/// <param name="connect">Connects to a cluster that is known only from a journal's map. The caller disposes the connection.</param>
internal sealed class ClusterConnections(
    IReadOnlyDictionary<string, QuorumStore> configured, Func<JournalCluster, QuorumStore>? connect = null)
{
    private readonly Dictionary<(string Name, string Endpoints), (QuorumStore Store, RequestQueue Queue)> _connections = [];

    public IEnumerable<string> Names => configured.Keys.Order(StringComparer.Ordinal);

    /// <summary>
    /// Returns a cluster's store and its request queue, connecting on first use. A configured store takes precedence over the endpoints in
    /// the journal's map (its stored list of clusters).
    /// </summary>
    /// <exception cref="QuorumException">Neither the configuration nor the map has endpoints for the cluster.</exception>
    public (QuorumStore Store, RequestQueue Queue) Get(JournalCluster cluster)
    {
        var store = configured.GetValueOrDefault(cluster.Name);
        var key = (cluster.Name, store is null ? cluster.Endpoints : "");
        lock (_connections)
        {
            if (!_connections.TryGetValue(key, out var connection)) connection = _connections[key] = (store ?? Connect(cluster), new());
            return connection;
        }
    }

    public bool IsConfigured(string cluster) => configured.ContainsKey(cluster);

    /// <summary>
    /// Returns connections that use the endpoints recorded in the map, ignoring the configuration. Returns null if the cluster has none, or
    /// if connecting by endpoints is not supported.
    /// </summary>
    public ClusterConnections? FindRecorded(JournalCluster cluster) =>
        connect is null || cluster.Endpoints.Length == 0 ? null : new(new Dictionary<string, QuorumStore>(), connect);

    private QuorumStore Connect(JournalCluster cluster) => connect is not null && cluster.Endpoints.Length > 0
        ? connect(cluster)
        : throw new QuorumException(
            QuorumError.Refused,
            "it is missing in this application's setup, and the journal's map has no endpoints for it. Add it to JournalClusters");
}
