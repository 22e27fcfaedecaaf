using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class RestoredCopyTests
{
    /// <summary>The next leader's entries arrive before its first heartbeat, which would show that the copy is catching up.</summary>
    [Fact]
    public void A_copy_keeps_its_directory_if_the_leader_that_found_it_outdated_has_stepped_down()
    {
        var cluster = new SimulatedCluster(2, seed: 1);
        var leader = cluster.RunUntilLeader();
        var follower = cluster.Nodes.Single(node => node != leader);
        var copy = follower.CopyDirectory();
        cluster.RunUntilEnded(cluster.Put(leader, "a", "1"));
        cluster.Crash(follower);
        cluster.RestoreCopy(follower, copy);
        follower.HasCopiedFiles = true;
        cluster.CutOneWay(follower, leader);
        cluster.Restart(follower);
        cluster.RunFor(TimeSpan.FromSeconds(3));

        cluster.Heal();
        cluster.Drop(message => message.Kind == "Heartbeat");
        cluster.RunUntilLeader();
        cluster.RunFor(TimeSpan.FromMilliseconds(100));
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(3));

        cluster.Coverage.Repairs.ShouldBe(0);
        follower.Content["a"].ShouldBe("1");
    }
}
