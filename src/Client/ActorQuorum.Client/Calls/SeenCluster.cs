using ActorQuorum.Etcd;

namespace ActorQuorum.Client.Calls;

/// <summary>A cluster, as the nodes at some of a client's addresses have described it.</summary>
internal sealed record SeenCluster(ClusterFingerprint Mark, string[] Addresses, ulong[] Members, ulong Term, uint FeatureLevel)
{
    /// <summary>A restore, a recovery and a solo each skip at least this many terms.</summary>
    private const ulong SkippedTerms = 1_000_000_000;

    private const int MinLevelForProgress = 10;

    /// <summary>Whether a linearizable read has succeeded, or null. A survey checks only a cluster that may have been replaced.</summary>
    public bool? IsServing { get; init; }

    /// <summary>If most of the members respond, a failed read may mean no more than an election.</summary>
    public bool LacksQuorum => IsServing == false && !HasMostOf(Members.Length);

    public bool IsRestored => Term >= SkippedTerms;

    /// <summary>Whether the node is empty, and still waits for its cluster. It knows only its own settings.</summary>
    public bool IsBlank => Term == 0 && Mark.BootstrapId == 0;

    /// <summary>Whether all nodes are known to report a stream's progress only after they have sent its events.</summary>
    public bool ReportsProgress => FeatureLevel >= MinLevelForProgress;

    private (int Addresses, int Members) Rank => (Addresses.Length, Members.Length);

    public static SeenCluster From(string address, MemberListResponse list) => new(
        new(list.Header?.ClusterId ?? 0, list.Founding), [address], [.. list.Members.Select(member => member.ID)],
        list.Header?.RaftTerm ?? 0, list.FeatureLevel);

    /// <summary>Merges the answers of each cluster. The cluster with the most addresses comes first.</summary>
    /// <remarks>Blank nodes count only if no other node has answered.</remarks>
    public static List<SeenCluster> Group(List<SeenCluster> answers)
    {
        if (!answers.TrueForAll(answer => answer.IsBlank)) answers = answers.FindAll(answer => !answer.IsBlank);
        List<SeenCluster> clusters = [];
        foreach (var answer in answers.OrderBy(answer => answer.Mark.BootstrapId == 0).ThenByDescending(answer => answer.Term))
        {
            var place = clusters.FindIndex(cluster => cluster.Mark.Matches(answer.Mark));
            if (place < 0) clusters.Add(answer);
            else clusters[place] = clusters[place] with { Addresses = [.. clusters[place].Addresses, .. answer.Addresses] };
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

    public bool HasMostOf(int addresses) => 2 * Addresses.Length > addresses;

    /// <summary>
    /// Returns the latest cluster that was recovered or restored after this one. A node that a solo has split off from a cluster with a
    /// quorum does not count while this cluster responds.
    /// </summary>
    public SeenCluster? FindRecovery(List<SeenCluster> seen)
    {
        var others = seen.FindAll(other => !other.Mark.Matches(Mark));
        var responds = others.Count < seen.Count;
        return others.Where(other => other.IsRestored && other.Term > Term && !(responds && SoloClusterId.Matches(other.Mark.Id)))
            .MaxBy(other => other.Term);
    }

    /// <summary>Whether this is a member of <paramref name="other"/> that lost its disk and bootstrapped alone.</summary>
    public bool IsLostMemberOf(SeenCluster other) =>
        !IsRestored && Members is [var only] && other.Members.Length > 1 && other.Members.Contains(only);

    /// <summary>
    /// Whether most of this cluster's addresses were removed from the settings, or now lead to <paramref name="other"/>. A much smaller
    /// cluster takes no address, because a single stray node can be all that responds behind a load balancer.
    /// </summary>
    public bool HasLostMostAddresses(SeenCluster other, string[] configured)
    {
        var taken = 2 * other.Members.Length > Members.Length ? other.Addresses : [];
        return 2 * Addresses.Intersect(configured).Except(taken).Count() < Addresses.Length;
    }

    /// <summary>Takes a newer description of the same cluster, but keeps a complete mark and the addresses that are still in use.</summary>
    public SeenCluster UpdateFrom(SeenCluster newer, string[] inUse)
    {
        var description = newer.Mark.BootstrapId != 0 || Mark.BootstrapId == 0 ? newer : this;
        return description with { Addresses = [.. Addresses.Intersect(inUse).Union(newer.Addresses)] };
    }

    public override string ToString() => $"cluster {Mark} at {string.Join(',', Addresses)}";
}
