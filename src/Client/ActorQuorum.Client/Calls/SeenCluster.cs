using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// A cluster as described by the nodes that responded at a client's addresses. The addresses can lead to several clusters, for example
/// after a recovery, and <see cref="HomeCluster"/> uses these rules to choose between them.
/// </summary>
/// <param name="Lineage">The cluster's identity and origin. A server that reports no lineage, such as etcd, is its own origin.</param>
/// <param name="Addresses">The client's addresses at which nodes of this cluster responded.</param>
/// <param name="FeatureLevel">The version of the feature set that all its members support. Zero for etcd.</param>
internal sealed record SeenCluster(ClusterLineage Lineage, string[] Addresses, uint FeatureLevel)
{
    private const int MinLevelForProgress = 10;
    private const int MinLevelForReauthorization = 11;

    public ClusterFingerprint Fingerprint => Lineage.Cluster;

    /// <summary>Whether the responding nodes lose their data when they stop.</summary>
    public bool IsInMemory { get; init; }

    /// <summary>Whether the responding nodes are still waiting to bootstrap or join their cluster.</summary>
    public bool IsBlank => FeatureLevel > 0 && Fingerprint.BootstrapId == 0;

    /// <summary>Whether all nodes are known to send a watch's progress notification only after the events that it covers.</summary>
    public bool ReportsProgress => FeatureLevel >= MinLevelForProgress;

    /// <summary>Whether all nodes are known to end a watch when its user loses the permission.</summary>
    public bool ReauthorizesWatches => FeatureLevel >= MinLevelForReauthorization;

    public static SeenCluster From(string address, MemberListResponse list)
    {
        var lineage = ClusterLineage.Of(new(list.Header?.ClusterId ?? 0, list.Founding), ClusterLineage.Decode(list.Lineage.Span));
        return new(lineage, [address], list.FeatureLevel) { IsInMemory = list.IsInMemory };
    }

    /// <summary>Merges the nodes' responses into one entry per cluster. Blank nodes count only if no other node responded.</summary>
    public static List<SeenCluster> Group(List<SeenCluster> responses) =>
    [
        .. responses.Where(response => !response.IsBlank || responses.TrueForAll(other => other.IsBlank))
            .GroupBy(response => response.Fingerprint)
            .Select(nodes => nodes.MaxBy(node => node.FeatureLevel)! with
            {
                Addresses = [.. nodes.SelectMany(node => node.Addresses)], IsInMemory = nodes.All(node => node.IsInMemory),
            }),
    ];

    /// <summary>
    /// Returns the cluster for a new client, or null. It sets aside each cluster that another one replaces, and each fork that has at most
    /// half of the client's <paramref name="addresses"/>. Of the rest, the one at the most addresses wins, unless there is a tie.
    /// </summary>
    public static SeenCluster? Choose(List<SeenCluster> seen, string[] addresses, bool acceptsForks = false)
    {
        var best = seen.Where(cluster => cluster.FindReplacement(seen) is null)
            .Where(cluster => acceptsForks || !cluster.Lineage.IsFork || 2 * CountAddresses(cluster) > addresses.Length)
            .GroupBy(CountAddresses).MaxBy(equals => equals.Key);
        return best is { Key: > 0 } && best.Count() == 1 ? best.First() : null;

        int CountAddresses(SeenCluster cluster) => cluster.Addresses.Intersect(addresses).Count();
    }

    /// <summary>Returns the latest cluster that replaces this one, or null.</summary>
    public SeenCluster? FindReplacement(List<SeenCluster> seen) =>
        seen.Where(other => other.Lineage.Replaces(Lineage)).MaxBy(other => other.Lineage.CreatedAtMs);

    /// <summary>Returns a newer description of the same cluster, with the earlier addresses that are still in use.</summary>
    public SeenCluster UpdateFrom(SeenCluster newer, string[] inUse) =>
        newer with { Addresses = [.. Addresses.Intersect(inUse).Union(newer.Addresses)] };

    public override string ToString() => $"{(Lineage.IsFork ? "the fork" : "cluster")} {Fingerprint} at {string.Join(',', Addresses)}";
}
