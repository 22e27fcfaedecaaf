using System.Collections.Concurrent;
using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Clusters;

public sealed class QuorumSingletonTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_quorum_singleton_follows_the_leader_and_all_nodes_reach_it()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var runs = new InstanceTracker();
        var tokens = new ConcurrentQueue<long>();
        var hosts = new Dictionary<QuorumNode, IHost>();
        foreach (var node in quorum.Nodes)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddAkka("shop", akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", 0).WithQuorum(node).WithQuorumSingleton<Clerk>("clerk", (_, _, _, token) =>
                {
                    tokens.Enqueue(token);
                    return Props.Create(() => new Clerk(runs));
                }));
            hosts[node] = builder.Build();
            await hosts[node].StartAsync().InTime();
        }

        var leader = await WaitForSingletonAsync();

        // The singleton must stop with its node, even though the actor system keeps running.
        await leader.StopAsync();
        hosts.Remove(leader, out var stopped);
        await WaitForSingletonAsync();
        tokens.Last().ShouldBeGreaterThan(tokens.First());
        foreach (var host in hosts.Values.Append(stopped!))
        {
            await host.StopAsync().InTime();
            host.Dispose();
        }

        async Task<QuorumNode> WaitForSingletonAsync()
        {
            QuorumNode found = null!;
            await Eventually.ShouldBeAsync(
                async () => GetAddress(found = await quorum.LeaderAsync(hosts.Keys)) is var address
                    && runs.Running.SequenceEqual([address]) && (await AskAllProxiesAsync()).All(answer => answer == address),
                "only the leader runs the singleton, and all proxies reach it");
            return found;
        }

        string GetAddress(QuorumNode node) => Clerk.GetAddress(hosts[node].Services.GetRequiredService<ActorSystem>());

        Task<string[]> AskAllProxiesAsync() => Task.WhenAll(hosts.Values.Select(host =>
            host.Services.GetRequiredService<IRequiredActor<Clerk>>().ActorRef.AskWithRetryAsync("where?")));
    }

    [Fact]
    public async Task A_quorum_singleton_that_stops_itself_is_restarted_on_the_same_leader()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var (node, starts) = (await quorum.LeaderAsync(), 0);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka => akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithQuorum(node).WithQuorumSingleton<FlakyActor>("beginner", (_, _, _, _) =>
            {
                var start = ++starts;
                return Props.Create(() => new FlakyActor(start));
            }));
        using var host = builder.Build();
        await host.StartAsync().InTime();
        (await host.Services.GetRequiredService<IRequiredActor<FlakyActor>>().ActorRef.AskWithRetryAsync("are you there?"))
            .ShouldBe("start 2");
        await host.StopAsync().InTime();
    }

    /// <summary>Akka stops an actor whose constructor throws.</summary>
    private sealed class FlakyActor : ReceiveActor
    {
        public FlakyActor(int start)
        {
            if (start == 1) throw new TimeoutException("no database");
            ReceiveAny(_ => Sender.Tell($"start {start}"));
        }
    }
}
