using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.Tests.ActorSystems;

/// <summary>Creates node actor systems on the loopback interface, without starting the node's actors.</summary>
internal sealed class NodeSystems : IAsyncDisposable
{
    /// <summary>For the receiver of a system's last messages. A heartbeat to a closed socket would reset the connection.</summary>
    public const string NoHeartbeats = "akka.remote.transport-failure-detector.heartbeat-interval = 1h";

    // Akka drops messages if a connection takes too long to open, and opening one can take seconds on a busy machine.
    public static readonly Config LongTimeouts = ConfigurationFactory.ParseString(TextSerializer.Settings + """
        akka.remote {
          handshake-timeout = 50s
          transport-failure-detector.acceptable-heartbeat-pause = 50s
          socket { connection-timeout = 50s, handshake-timeout = 50s }
        }
        """);

    private readonly List<ActorSystem> _systems = [];

    public RecordingLoggers Loggers { get; } = new();

    public TimeProvider? LinkTime { get; init; }

    public ActorSystem Create(
        string akka = "", NodeRuntime runtime = NodeRuntime.Loop, LimitOptions? limits = null, string host = "127.0.0.1", int port = 0,
        Socket? listener = null)
    {
        var system = NodeSystem.Create(new()
        {
            Address = new HostAndPort(host, port),
            ListeningSocket = listener,
            Runtime = runtime,
            Limits = limits ?? new(),
            Akka = ConfigurationFactory.ParseString(akka).WithFallback(LongTimeouts),
            Loggers = Loggers,
            LinkTime = LinkTime,
        });
        _systems.Add(system);
        return system;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var system in _systems) await system.Terminate().InTime();
    }

    public static IActorRef ResolveRemote(ActorSystem sender, ActorSystem receiver, string actor) =>
        ((ExtendedActorSystem)sender).Provider.ResolveActorRef($"{GetAddress(receiver)}/user/{actor}");

    public static Address GetAddress(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    public static IPEndPoint GetEndPoint(ActorSystem system) => new(IPAddress.Loopback, GetAddress(system).Port!.Value);

    /// <summary>Starts an actor that passes each message to a function, on a dispatcher of the node.</summary>
    public static IActorRef Start(
        ActorSystem system, string name, Action<object, IActorRef> receive, string dispatcher = "akka.actorquorum.node") =>
        system.ActorOf(Props.Create(() => new Listener(receive)).WithDispatcher(dispatcher), name);

    private sealed class Listener(Action<object, IActorRef> receive) : UntypedActor
    {
        protected override void OnReceive(object message) => receive(message, Sender);
    }
}
