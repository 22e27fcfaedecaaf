using System.Collections.Concurrent;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using ActorQuorum.Tests.ActorSystems;
using ActorQuorum.Tests.Node;
using Akka.Actor;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Connects to a node from an ordinary Akka.NET system, whose default transport uses the same framing.</summary>
public sealed class ForeignActorSystemTests
{
    private const string Plain = "akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF, loggers = [], "
        + "remote.handshake-timeout = 50s, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, connection-timeout = 50s } }";

    [Fact]
    public async Task A_type_chosen_by_the_sender_is_never_instantiated()
    {
        await using var systems = new NodeSystems();
        var node = systems.Create();
        Start(node, "actor", (_, _) => { });
        using var foreign = ActorSystem.Create("stranger", Plain);
        var created = Bomb.Created;
        ResolveRemote(foreign, node, "actor").Tell(new Bomb { Text = "tick" });
        await Eventually.ShouldBeAsync(() => systems.Loggers.Has("json serializer (number 1) is turned off"), "the message is refused");
        Bomb.Created.ShouldBe(created + 1);
        systems.Loggers.VisibleLines.ShouldHaveSingleItem().ShouldNotContain("   at ");
    }

    [Fact]
    public async Task PoisonPill_Kill_and_ActorSelection_do_not_reach_an_actor()
    {
        await using var systems = new NodeSystems();
        var node = systems.Create();
        var received = new ConcurrentQueue<object>();
        var local = Start(node, "actor", (message, _) => received.Enqueue(message));
        using var foreign = ActorSystem.Create("stranger", TextSerializer.Settings + Plain);
        var actor = ResolveRemote(foreign, node, "actor");
        actor.Tell(PoisonPill.Instance);
        actor.Tell(Kill.Instance);
        foreign.ActorSelection($"{GetAddress(node)}/user/actor").Tell("selected");
        actor.Tell("hello");
        await Eventually.ShouldBeAsync(() => received.Contains("hello"), "the actor still gets messages");

        // A refused system message closes the connection, so nothing must be waiting behind it.
        foreign.Stop(actor);
        await Eventually.ShouldBeAsync(() => systems.Loggers.Has("(number 22) is turned off"), "the stop is refused");
        local.Tell("alive");
        await Eventually.ShouldBeAsync(() => received.Contains("alive"), "the actor has not stopped");
        received.ShouldBe(["hello", "alive"]);
    }

    /// <summary>An actor stops its node when it receives an unknown message, so these messages must be filtered out first.</summary>
    [Fact]
    public async Task No_message_from_an_unknown_peer_stops_a_node()
    {
        var loggers = new RecordingLoggers();
        await using var cluster = new DiskCluster(1);
        var node = await cluster.StartAsync("n1", change: options => options with { Akka = LongTimeouts }, loggers: loggers);
        using var foreign = ActorSystem.Create("stranger", InvalidMessage.Settings + Plain);
        var address = HostAndPort.Parse(node.Status.Self.PeerAddress);
        var path = new RootActorPath(new Address(GetAddress(foreign).Protocol, NodeSystem.Name, address.Host, address.Port)) / "user";
        foreach (var message in new object[] { new InvalidMessage(), "text", 1, 1L, new byte[1] })
        {
            foreach (var actor in new[] { "node", "election", "storage", "snapshots", "clock" })
                ((ExtendedActorSystem)foreign).Provider.ResolveActorRef((path / actor).ToString()).Tell(message);
        }

        await Eventually.ShouldBeAsync(
            () => node.Completion.IsCompleted || (loggers.Has("(number 17) is turned off") && loggers.Has("(number 4) is turned off")),
            "all messages have arrived");
        await node.Store.PutAsync("key", "value").InTime();
        node.Completion.IsCompleted.ShouldBeFalse();
    }

    /// <summary>Counts its instances.</summary>
    public sealed class Bomb
    {
        private static int _created;

        public Bomb() => Interlocked.Increment(ref _created);

        public static int Created => Volatile.Read(ref _created);

        public string? Text { get; set; }
    }
}
