using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;

namespace ActorQuorum.Tests.Node;

/// <summary>Embedded nodes without a client port recover their cluster.</summary>
[Trait("Length", "medium")]
public sealed class RecoveryTests
{
    [Fact]
    public async Task A_recovery_is_rejected_while_the_cluster_has_a_quorum()
    {
        await using var cluster = await DiskCluster.StartAsync(3);
        var node = await cluster.LeaderAsync();
        await node.Store.PutAsync("key", "old").InTime();
        var clusterId = node.Status.ClusterId;

        (await Should.ThrowAsync<InvalidOperationException>(() => node.RecoverAsync().InTime())).Message.ShouldContain("has a quorum");

        node.Status.ClusterId.ShouldBe(clusterId);
    }

    [Fact]
    public async Task An_old_member_stops_beside_a_member_that_has_only_joined_the_recovered_cluster()
    {
        await using var cluster = new DiskCluster(3);
        var survivor = await cluster.StartAsync("n1");
        foreach (var name in new[] { "n2", "n3" }) await cluster.StartAsync(name);
        await survivor.Store.PutAsync("key", "old").InTime();
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.Revision > 1), "all members have the key");
        foreach (var name in new[] { "n2", "n3" }) await cluster.StopAsync(name);
        await survivor.RecoverAsync().InTime();
        Directory.Delete(cluster.Options("n2").DataDirectory, recursive: true);
        var members = await survivor.AttachAsync([cluster.Options("n2").Members[1]]).InTime();
        var joined = await cluster.StartAsync(
            "n2", change: options => options with { Join = ClusterJoin.Find(options, survivor.Status.ClusterId, members) });
        await Eventually.ShouldBeAsync(() => joined.Status.CanVote, "the new member votes");
        await cluster.StopAsync("n1");

        var old = await cluster.StartAsync("n3");

        (await Should.ThrowAsync<IOException>(() => old.Completion.InTime())).Message.ShouldContain("has replaced its cluster");
    }

    [Fact]
    public async Task A_fork_whose_settings_list_only_itself_cannot_replace_the_running_cluster_that_it_had_joined()
    {
        await using var cluster = new DiskCluster(2);
        var first = await cluster.StartAsync("n1", change: ListOnlySelf);
        await first.Store.PutAsync("key", "old").InTime();
        var members = await first.AttachLearnersAsync(ListOnlySelf(cluster.Options("n2")).Members).InTime();
        var node = await cluster.StartAsync(
            "n2", change: options => ListOnlySelf(options) with { Join = ClusterJoin.Find(options, first.Status.ClusterId, members) });
        await node.Store.GetAsync("key").InTime();
        await node.SoloAsync().InTime();

        var recovery = node.RecoverAsync(ClusterIntent.Replace, default);

        (await Should.ThrowAsync<InvalidOperationException>(() => recovery.InTime())).Message.ShouldContain("has a quorum");

        static NodeOptions ListOnlySelf(NodeOptions options) =>
            options with { Members = [options.Members.Single(member => member.Name == options.Name)] };
    }
}
