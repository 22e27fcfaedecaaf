using ActorQuorum.Locks;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace PartitionTests;

public class FencingTests(ITestOutputHelper output)
{
    private delegate Task<bool> Worker(QuorumLocks locks, Warehouse warehouse, TimeProvider time);

    [Fact]
    public void A_seed_finds_the_worker_that_forgets_its_token()
    {
        static void Test(SimulatedCluster cluster) => DeliverDuringPause(cluster, Workers.DeliverWithoutTokenAsync);

        var found = Assert.Throws<SimulationFailedException>(() => SimulatedCluster.TrySeeds(20, Start, Test));
        output.WriteLine(found.Message);
        Assert.IsType<EqualException>(found.InnerException);

        var replayed = Assert.Throws<SimulationFailedException>(() => SimulatedCluster.Replay((ulong)found.Seed, Start, Test));
        Assert.Equal(found.Message, replayed.Message);
    }

    [Fact]
    public void The_corrected_worker_loses_no_delivery() =>
        SimulatedCluster.TrySeeds(20, Start, cluster => DeliverDuringPause(cluster, Workers.DeliverAsync));

    private static SimulatedCluster Start(ulong seed) => SimulatedCluster.Load("cluster.conf", seed);

    private static void DeliverDuringPause(SimulatedCluster cluster, Worker deliver)
    {
        var warehouse = new Warehouse();   // outside the simulation, so faults do not affect it
        cluster.RunUntilLeader();
        var ann = cluster.StartProgram("ann", WorkAsync);
        var bob = cluster.StartProgram("bob", WorkAsync);

        cluster.RunFor(TimeSpan.FromMilliseconds(cluster.Random.Next(100, 1000)));
        cluster.Pause(ann, TimeSpan.FromSeconds(cluster.Random.Next(20)));
        cluster.RunUntil(() => ann.IsCompleted && bob.IsCompleted, "both have delivered", withinSeconds: 60);

        Assert.Equal(2, warehouse.Stock);

        async Task WorkAsync(ProgramContext program)
        {
            while (!await deliver(program.Locks, warehouse, program.Time)) program.Log("the warehouse has refused an old token");
            program.Log($"delivered, and the stock is {warehouse.Stock}");
        }
    }
}
