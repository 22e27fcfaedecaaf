using ActorQuorum.Akka;
using ActorQuorum.Voting;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;

namespace OldPrograms;

public sealed class VotingTests
{
    private readonly int _broadcastPort = FreePort.Udp();

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Nodes_leave_by_dispatch_and_with_their_actor_system()
    {
        var system = ActorSystem.Create("shop");
        await using var first = await VotingNode.StartAsync(CreateOptions("a"), NullLoggerFactory.Instance);
        await using var second = await VotingNode.StartAsync(CreateOptions("b"), NullLoggerFactory.Instance);
        await using var third = await system.StartVoting(CreateOptions("c"));
        await Eventually.ShouldBeAsync(
            () => new[] { first, second, third }.All(node => node.Status.Master == "a"), "all nodes follow the oldest");

        await second.DispatchAsync();
        await system.Terminate().InTime();

        await Eventually.ShouldBeAsync(() => first.Status.Dispatched.Order().SequenceEqual(["b", "c"]), "both have left");
    }

    private VotingNodeOptions CreateOptions(string name) => new()
    {
        Name = name,
        ListenAddress = "127.0.0.1",
        Port = FreePort.Tcp(),
        BroadcastAddress = "127.255.255.255",
        BroadcastPort = _broadcastPort,
        LongestPause = TimeSpan.FromMilliseconds(200),
        Election = new VotingElectionOptions
        {
            Metric = VotingMetric.BirthTime, OnMinority = OnMinority.Wait, Lost = TimeSpan.FromSeconds(10),
        },
    };
}
