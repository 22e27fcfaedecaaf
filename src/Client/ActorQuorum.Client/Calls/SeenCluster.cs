using ActorQuorum.Etcd;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// A cluster as described by the nodes that responded at a client's addresses. The addresses can lead to several clusters, for example
/// during a restore from backup, and <see cref="HomeCluster"/> uses these rules to choose between them.
/// </summary>
/// <param name="Fingerprint">
/// Identifies the cluster by its cluster ID and its bootstrap ID, which is 0 if the node did not report one.
/// </param>
/// <param name="Addresses">The client's addresses at which nodes of this cluster responded.</param>
/// <param name="Members">The IDs of its members.</param>
/// <param name="Term">The highest reported Raft term.</param>
/// <param name="FeatureLevel">The version of the feature set that all its members support.</param>
internal sealed record SeenCluster(ClusterFingerprint Fingerprint, string[] Addresses, ulong[] Members, ulong Term, uint FeatureLevel)
{
    /// <summary>
    /// The Raft term jumps by at least this much when a cluster is restored from backup, recovered after losing its quorum, or split off as
    /// a single node with <c>aq solo</c>. Of two such clusters, the one with the higher term is therefore the more recent.
    /// </summary>
    private const ulong MinRestoredTerm = 1_000_000_000;

    private const int MinLevelForProgress = 10;
    private const int MinLevelForReauthorization = 11;

    /// <summary>
    /// Whether a linearizable read has succeeded, or null if none was tried. Only a cluster that may have been replaced is checked.
    /// </summary>
    public bool? IsServing { get; init; }

    /// <summary>The peer and client URLs of its members.</summary>
    public string[] MemberUrls { get; init; } = [];

    /// <summary>
    /// Whether the read in <see cref="IsServing"/> failed and at most half of the members responded. With a majority responding, a failed
    /// read may only mean an election.
    /// </summary>
    public bool LacksQuorum => IsServing == false && !RespondsAtMajorityOf(Members.Length);

    public bool IsRestored => Term >= MinRestoredTerm;

    /// <summary>Whether the node has no data and is still waiting for its cluster, so that it knows only its own settings.</summary>
    public bool IsBlank => Term == 0 && Fingerprint.BootstrapId == 0;

    /// <summary>Whether all nodes are known to send a watch's progress notification only after the events that it covers.</summary>
    public bool ReportsProgress => FeatureLevel >= MinLevelForProgress;

    /// <summary>Whether all nodes are known to end a watch when its user loses the permission. etcd reports no feature level.</summary>
    public bool ReauthorizesWatches => FeatureLevel >= MinLevelForReauthorization;

    private (int Addresses, int Members) Rank => (Addresses.Length, Members.Length);

    public static SeenCluster From(string address, MemberListResponse list) => new(
        new(list.Header?.ClusterId ?? 0, list.Founding), [address], [.. list.Members.Select(member => member.ID)],
        list.Header?.RaftTerm ?? 0, list.FeatureLevel)
    {
        MemberUrls = [.. list.Members.SelectMany(member => member.PeerURLs.Concat(member.ClientURLs))],
    };

    /// <summary>Merges the responses of single nodes into one entry per cluster. The cluster with the most addresses comes first.</summary>
    /// <remarks>Blank nodes count only if no other node has responded.</remarks>
    public static List<SeenCluster> Group(List<SeenCluster> responses)
    {
        if (!responses.TrueForAll(response => response.IsBlank)) responses = responses.FindAll(response => !response.IsBlank);
        List<SeenCluster> clusters = [];

        // The first response describes its cluster, so prefer one with a bootstrap ID, and then the latest term.
        foreach (var response in responses.OrderBy(response => response.Fingerprint.BootstrapId == 0)
            .ThenByDescending(response => response.Term))
        {
            var index = clusters.FindIndex(cluster => cluster.Fingerprint.Matches(response.Fingerprint));
            if (index < 0) clusters.Add(response);
            else clusters[index] = clusters[index] with { Addresses = [.. clusters[index].Addresses, .. response.Addresses] };
        }

        return [.. clusters.OrderByDescending(cluster => cluster.Rank)];
    }

    /// <summary>
    /// Returns the cluster for a new client: the one at the most <paramref name="addresses"/>, and among those the one with the most
    /// members. If that cluster has no quorum, a cluster that was restored later takes its place. A tie returns null.
    /// </summary>
    public static SeenCluster? Choose(List<SeenCluster> seen, string[] addresses)
    {
        var ranked = seen.Select(cluster => cluster with { Addresses = [.. cluster.Addresses.Intersect(addresses)] })
            .Where(cluster => cluster.Addresses.Length > 0).OrderByDescending(cluster => cluster.Rank).ToList();
        var winners = ranked.Where(cluster => cluster.Rank == ranked[0].Rank)
            .Select(cluster => cluster.LacksQuorum ? cluster.FindRecovery(ranked) ?? cluster : cluster).Distinct().ToList();
        return winners is [var winner] ? winner : null;
    }

    /// <summary>Whether the cluster responded at more than half of the given number of addresses or members.</summary>
    public bool RespondsAtMajorityOf(int addresses) => 2 * Addresses.Length > addresses;

    /// <summary>
    /// Returns the most recent cluster that was recovered or restored after this one, or null. While this cluster still responds, its
    /// replacement must have taken over the address of a current member, unlike a restore drill or a removed member, and must not be a node
    /// that <c>aq solo</c> has split off.
    /// </summary>
    public SeenCluster? FindRecovery(List<SeenCluster> seen)
    {
        var own = seen.Find(cluster => cluster.Fingerprint.Matches(Fingerprint));
        return seen.Where(other => !other.Fingerprint.Matches(Fingerprint) && other.IsRestored && other.Term > Term)
            .Where(other => own is null
                || (own.MemberUrls.Intersect(other.MemberUrls).Any() && !SoloClusterId.Matches(other.Fingerprint.Id)))
            .MaxBy(other => other.Term);
    }

    /// <summary>Whether this is a member of <paramref name="other"/> that lost its disk and bootstrapped alone.</summary>
    public bool IsLostMemberOf(SeenCluster other) =>
        !IsRestored && Members is [var only] && other.Members.Length > 1 && other.Members.Contains(only);

    /// <summary>
    /// Whether most of this cluster's addresses were removed from the settings, or now lead to <paramref name="other"/>. Addresses that
    /// lead to <paramref name="other"/> count only if it has more than half as many members as this cluster. A smaller one may be a stray
    /// node that happens to respond behind the same load balancer.
    /// </summary>
    public bool HasLostMostAddresses(SeenCluster other, string[] configured)
    {
        var taken = 2 * other.Members.Length > Members.Length ? other.Addresses : [];
        return 2 * Addresses.Intersect(configured).Except(taken).Count() < Addresses.Length;
    }

    /// <summary>
    /// Merges a newer description of the same cluster, but keeps a known bootstrap ID and the earlier addresses that are still in use.
    /// </summary>
    public SeenCluster UpdateFrom(SeenCluster newer, string[] inUse)
    {
        var description = newer.Fingerprint.BootstrapId != 0 || Fingerprint.BootstrapId == 0 ? newer : this;
        return description with { Addresses = [.. Addresses.Intersect(inUse).Union(newer.Addresses)], FeatureLevel = newer.FeatureLevel };
    }

    public override string ToString() => $"cluster {Fingerprint} at {string.Join(',', Addresses)}";
}
