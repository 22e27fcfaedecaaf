using ActorQuorum.Etcd;

namespace ActorQuorum.Client.Calls;

/// <summary>A cluster, as the nodes at some of a client's addresses have described it.</summary>
internal sealed record SeenCluster(ClusterMark Mark, string[] Addresses, ulong[] Members, ulong Term, uint FeatureLevel)
{
    /// <summary>A restore, a recovery and a solo each skip at least this many terms.</summary>
    private const ulong SkippedTerms = 1_000_000_000;

    private const int MinLevelForProgress = 10;

    public bool IsRestored => Term >= SkippedTerms;

    /// <summary>Whether the node is empty, and still waits for its cluster. It knows only its own settings.</summary>
    public bool IsBlank => Term == 0 && Mark.Founding == 0;

    /// <summary>Whether all nodes are known to report a stream's progress only after they have sent its events.</summary>
    public bool ReportsProgress => FeatureLevel >= MinLevelForProgress;

    public static SeenCluster From(string address, MemberListResponse list) => new(
        new(list.Header?.ClusterId ?? 0, list.Founding), [address], [.. list.Members.Select(member => member.ID)],
        list.Header?.RaftTerm ?? 0, list.FeatureLevel);

    /// <summary>Merges the answers of each cluster. The cluster with the most addresses comes first.</summary>
    /// <remarks>Blank nodes count only if no other node has answered.</remarks>
    public static List<SeenCluster> Group(List<SeenCluster> answers)
    {
        if (!answers.TrueForAll(answer => answer.IsBlank)) answers = answers.FindAll(answer => !answer.IsBlank);
        List<SeenCluster> clusters = [];
        foreach (var answer in answers.OrderBy(answer => answer.Mark.Founding == 0).ThenByDescending(answer => answer.Term))
        {
            var place = clusters.FindIndex(cluster => cluster.Mark.Fits(answer.Mark));
            if (place < 0) clusters.Add(answer);
            else clusters[place] = clusters[place] with { Addresses = [.. clusters[place].Addresses, .. answer.Addresses] };
        }

        return [.. clusters.OrderByDescending(cluster => cluster.Addresses.Length).ThenByDescending(cluster => cluster.Members.Length)];
    }

    public bool HasMostOf(int addresses) => 2 * Addresses.Length > addresses;

    /// <summary>Whether this cluster has more addresses or more members than the other one, and fewer of neither.</summary>
    public bool Outweighs(SeenCluster other) =>
        Addresses.Length >= other.Addresses.Length && Members.Length >= other.Members.Length
        && Addresses.Length + Members.Length > other.Addresses.Length + other.Members.Length;

    public override string ToString() => $"cluster {Mark} at {string.Join(',', Addresses)}";
}
