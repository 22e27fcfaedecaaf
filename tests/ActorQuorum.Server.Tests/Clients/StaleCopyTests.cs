using ActorQuorum.Copies;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class StaleCopyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_copy_of_a_follower_that_applies_nothing_is_stale(bool isEmbedded)
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        var entrance = new Entrance(cluster, EntranceKind.Direct);
        cluster.RunUntilConverged();
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        var program = cluster.StartProgram("service");
        var options = entrance.Options with { Endpoints = [$"{follower.Name}:2379"] };
        var programs = new ProgramSet(cluster, new() { Seed = 1, Faults = [] });
        var store = program.Run(async _ =>
            isEmbedded ? programs.Embed(follower) : entrance.Connect(program.Link, () => program.Process, options).Store);
        var copy = program.Run(async _ => new LocalCopy(store, StoreRange.All));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        copy.Current.IsCurrent.ShouldBeTrue();

        follower.Machine.Clock.Process!.Stall(follower.Actors!.Context.Storage.Path, TimeSpan.FromSeconds(10));
        cluster.Put(cluster.Leader!, "key", "");
        cluster.RunFor(TimeSpan.FromSeconds(6));

        copy.Current.IsCurrent.ShouldBeFalse();
        cluster.RunUntil(() => copy.Current is { IsCurrent: true, Entries.Count: 1 }, "the copy has the key");
    }
}
