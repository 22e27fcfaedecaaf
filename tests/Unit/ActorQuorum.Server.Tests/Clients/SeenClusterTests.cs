using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class SeenClusterTests
{
    [Theory]
    [InlineData(false, "http://n1", "new")]
    [InlineData(true, "http://n1", "old")]
    [InlineData(false, "http://removed", "old")]
    public void Only_a_recovery_at_the_address_of_a_member_replaces_a_cluster_without_a_quorum(bool isSolo, string url, string expected)
    {
        var old = new SeenCluster(new(1, 1), ["old"], [1, 2, 3], Term: 4, FeatureLevel: 11) { IsServing = false };
        var next = new SeenCluster(new(isSolo ? SoloClusterId.From(2) : 2, 2), ["new"], [1], Term: 2_000_000_000, FeatureLevel: 11);

        SeenCluster.Choose([old with { MemberUrls = ["http://n1", "http://n2"] }, next with { MemberUrls = [url] }], ["old", "new"])!
            .Addresses.ShouldBe([expected]);
    }
}
