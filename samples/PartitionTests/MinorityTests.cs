using ActorQuorum;
using ActorQuorum.TestKit.Cluster;
using Xunit;

namespace PartitionTests;

public class MinorityTests
{
    [Fact]
    public void A_minority_cannot_write()
    {
        var cluster = SimulatedCluster.Load("cluster.conf", seed: 42);
        var east = cluster.StartProgram("east");
        var west = cluster.StartProgram("west");
        cluster.RunUntilConverged();

        cluster.Partition(["n1", "east"], ["n2", "n3", "west"]);
        cluster.RunFor(TimeSpan.FromSeconds(5));
        west.Run(program => program.Store.PutAsync("owner", "west"));
        Assert.Throws<QuorumException>(() => east.Run(program => program.Store.PutAsync("owner", "east")));

        cluster.Heal();
        Assert.Equal("west", east.Run(program => program.Store.GetAsync("owner"))?.Value.ToString());
    }
}
