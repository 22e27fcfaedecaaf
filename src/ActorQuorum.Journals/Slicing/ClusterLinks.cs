using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>A program's connections to the clusters of its journals. Each has its own queue, so that an outage stops no other.</summary>
/// <param name="named">The clusters that the setup names.</param>
/// <param name="connect">Connects to a cluster that only a map names. The caller disposes the connection.</param>
internal sealed class ClusterLinks(IReadOnlyDictionary<string, QuorumStore> named, Func<JournalCluster, QuorumStore>? connect = null)
{
    private readonly Dictionary<(string Name, string Endpoints), (QuorumStore Store, RequestQueue Queue)> _links = [];

    public IEnumerable<string> Names => named.Keys.Order(StringComparer.Ordinal);

    /// <summary>Returns the way to a cluster: with and without its queue.</summary>
    /// <exception cref="QuorumException">Neither the setup nor the map says where the cluster is.</exception>
    public (QuorumStore Store, RequestQueue Queue) Get(JournalCluster cluster)
    {
        var store = named.GetValueOrDefault(cluster.Name);
        var key = (cluster.Name, store is null ? cluster.Endpoints : "");
        lock (_links)
        {
            if (!_links.TryGetValue(key, out var link)) link = _links[key] = (store ?? Connect(cluster), new());
            return link;
        }
    }

    public bool IsNamed(string cluster) => named.ContainsKey(cluster);

    /// <summary>Returns the way to the endpoints in the map, whatever the setup says. Null if there is none.</summary>
    public ClusterLinks? FindRecorded(JournalCluster cluster) =>
        connect is null || cluster.Endpoints.Length == 0 ? null : new(new Dictionary<string, QuorumStore>(), connect);

    private QuorumStore Connect(JournalCluster cluster) => connect is not null && cluster.Endpoints.Length > 0
        ? connect(cluster)
        : throw new QuorumException(
            QuorumError.Refused,
            "it is missing in this application's setup, and the journal's map has no endpoints for it. Add it to JournalClusters");
}
