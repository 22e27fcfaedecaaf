using System.Collections.Concurrent;
using ActorQuorum;
using ActorQuorum.Akka;
using Akka.Actor;
using Akka.Event;

namespace OldPrograms;

public sealed class AkkaTests
{
    [Fact]
    public async Task A_node_publishes_its_roles_and_its_log_and_stops_with_the_system()
    {
        var config = Load($$"""
            actorquorum {
              node.name = n1, storage = memory
              cluster { id = old, members.n1 { peer = "{{Loopback.FreeAddress()}}", client = "{{Loopback.FreeAddress()}}" } }
            }
            akka { loglevel = INFO }
            """);
        config.Configure = quorum => quorum.AddProcessor("echo", (_, payload) => payload);
        var system = ActorSystem.Create("shop", config.System);
        var events = new ConcurrentQueue<object>();
        var listener = system.ActorOf(Props.Create(() => new Listener(events)));
        system.EventStream.Subscribe(listener, typeof(RoleChanged));
        system.EventStream.Subscribe(listener, typeof(Info));

        var node = await system.StartQuorum(config);

        (await node.EnqueueAsync("echo", "hello")).ToString().ShouldBe("hello");
        await Eventually.ShouldBeAsync(
            () => events.Any(e => e is RoleChanged { Node: "n1", From: not Role.Leader, To: Role.Leader, Term: > 0, Leader: "n1" }),
            "the role is published");
        await Eventually.ShouldBeAsync(
            () => events.OfType<Info>().Any(line => line.ToString().Contains("Leader", StringComparison.Ordinal)), "the node logs");
        await system.Terminate().InTime();
        node.Completion.IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    public void The_node_gets_only_the_remoting_settings_of_the_system()
    {
        var options = OldOptions.InMemory(OldOptions.Members(1)) with { Akka = "akka.remote.socket.connections = 7" };

        var config = QuorumConfig.Of(options, "akka { actor.provider = cluster, remote.socket.tls.enabled = on }");

        config.System.GetString("akka.actor.provider").ShouldBe("cluster");
        config.Options.Akka.HasPath("akka.actor.provider").ShouldBeFalse();
        config.Options.Akka.GetBoolean("akka.remote.socket.tls.enabled").ShouldBeTrue();
        config.Options.Akka.GetInt("akka.remote.socket.connections").ShouldBe(7);
    }

    [Fact]
    public async Task A_node_starts_with_its_own_system()
    {
        var options = OldOptions.InMemory(OldOptions.Members(1)) with { Akka = "akka.remote.socket.connections = 7" };

        await using var node = await QuorumSystem.StartAsync(QuorumConfig.Of(options));

        (await node.Store.PutAsync("key", "value")).ShouldBePositive();
    }

    private static QuorumConfig Load(string text)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, text);
            return QuorumConfig.Load(file);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private sealed class Listener(ConcurrentQueue<object> events) : UntypedActor
    {
        protected override void OnReceive(object message) => events.Enqueue(message);
    }
}
