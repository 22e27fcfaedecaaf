using ActorQuorum.Core.Clusters;

namespace ActorQuorum.Core.Tests;

public sealed class ClusterLineageTests
{
    /// <summary>Each cluster is created after all those before it.</summary>
    private static readonly Dictionary<string, ClusterLineage> s_clusters = CreateClusters(
        ("recovered", "first", ClusterIntent.Recover),
        ("fork", "first", ClusterIntent.Fork),
        ("restored", "first", ClusterIntent.Recover),
        ("drill", "restored", ClusterIntent.Fork),
        ("recovered fork", "fork", ClusterIntent.Recover),
        ("promoted drill", "drill", ClusterIntent.Replace),
        ("recovered drill", "drill", ClusterIntent.Recover));

    [Theory]
    [InlineData("first")]
    [InlineData("twin")]
    [InlineData("recovered", "first")]
    [InlineData("fork")]
    [InlineData("restored", "first", "recovered")]
    [InlineData("drill")]
    [InlineData("recovered fork", "fork")]
    [InlineData("promoted drill", "first", "recovered", "restored", "drill")]
    [InlineData("recovered drill", "drill")]
    public void A_cluster_replaces_exactly_these_clusters(string name, params string[] replaced) =>
        s_clusters.Keys.Where(other => s_clusters[name].Replaces(s_clusters[other])).ShouldBe(replaced);

    [Theory]
    [InlineData("first", "Recover", "first", "twin", "recovered", "restored", "promoted drill")]
    [InlineData("first", "Fork")]
    [InlineData("fork", "Recover", "fork", "recovered fork")]
    [InlineData("fork", "Replace", "first", "twin", "recovered", "fork", "restored", "recovered fork", "promoted drill")]
    public void A_successor_waits_for_exactly_these_clusters(string source, string intent, params string[] blocking) => s_clusters.Keys
        .Where(other => s_clusters[source].IsSuccessorBlockedBy(Enum.Parse<ClusterIntent>(intent), s_clusters[other])).ShouldBe(blocking);

    [Fact]
    public void A_recovery_replaces_its_source_although_the_clock_is_behind() =>
        s_clusters["restored"].Derive(ClusterIntent.Recover, uniqueId: 9, nowMs: 0).Replaces(s_clusters["restored"]).ShouldBeTrue();

    [Fact]
    public void Members_that_were_restored_one_after_another_do_not_replace_each_other()
    {
        var earlier = ClusterLineage.Of(new(9, 5), s_clusters["first"].Derive(ClusterIntent.Recover, uniqueId: 9, nowMs: 1));

        s_clusters["first"].Derive(ClusterIntent.Recover, uniqueId: 9, nowMs: 2).Replaces(earlier).ShouldBeFalse();
    }

    [Fact]
    public void The_record_of_a_source_does_not_describe_a_later_cluster() =>
        ClusterLineage.Of(new(9, 5), s_clusters["recovered"]).ShouldBe(ClusterLineage.Of(new(9, 5), recorded: null));

    [Fact]
    public void Only_the_ID_of_a_fork_has_the_suffix() => s_clusters.Values
        .ShouldAllBe(lineage => lineage.IsFork == ((lineage.Cluster.Id & 0xFF_FFFF) == 0x5010));

    [Fact]
    public void Only_a_complete_encoding_is_decoded()
    {
        var bytes = s_clusters["drill"].Encode();

        ClusterLineage.Decode(bytes).ShouldBe(s_clusters["drill"]);
        ClusterLineage.Decode(bytes.AsSpan(1)).ShouldBeNull();
    }

    private static Dictionary<string, ClusterLineage> CreateClusters(params (string Name, string Source, ClusterIntent Intent)[] steps)
    {
        Dictionary<string, ClusterLineage> clusters = new()
        {
            ["first"] = ClusterLineage.Of(new(Id: 1, BootstrapId: 1), recorded: null),
            ["twin"] = ClusterLineage.Of(new(Id: 1, BootstrapId: 2), recorded: null),
        };
        foreach (var (name, source, intent) in steps)
            clusters[name] = clusters[source].Derive(intent, uniqueId: (ulong)clusters.Count << 32, nowMs: 100 * clusters.Count);
        return clusters;
    }
}
