using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class SeenClusterTests
{
    [Theory]
    [InlineData(false, "new")]
    [InlineData(true, "old")]
    public void A_recovery_replaces_a_cluster_without_a_quorum_but_a_solo_does_not(bool isSolo, string expected)
    {
        var old = new SeenCluster(new(1, 1), ["old"], [1, 2, 3], Term: 4, FeatureLevel: 11) { IsServing = false };
        var next = new SeenCluster(new(isSolo ? SoloClusterId.From(2) : 2, 2), ["new"], [1], Term: 2_000_000_000, FeatureLevel: 11);

        SeenCluster.Choose([old, next], ["old", "new"])!.Addresses.ShouldBe([expected]);
    }
}
