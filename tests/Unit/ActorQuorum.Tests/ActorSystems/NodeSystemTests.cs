using System.Collections.Concurrent;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Hosting;
using ActorQuorum.Platform.Threads;
using Akka.Actor;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.ActorSystems;

public sealed class NodeSystemTests
{
    [Theory]
    [InlineData(NodeRuntime.Loop)]
    [InlineData(NodeRuntime.Pool)]
    [InlineData(NodeRuntime.Threads)]
    public async Task Two_systems_exchange_messages(NodeRuntime runtime)
    {
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(runtime: runtime), systems.Create(runtime: runtime));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
        systems.Loggers.VisibleLines.ShouldBeEmpty();
    }

    [Fact]
    public async Task All_actors_share_one_loop()
    {
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(), systems.Create());
        var loops = new ConcurrentBag<EventLoop?>();
        string[] dispatchers =
        [
            "akka.actorquorum.node", "akka.actorquorum.election", "akka.actorquorum.storage", "akka.actorquorum.snapshots",
            "akka.actorquorum.clock", "akka.actorquorum.remote", "akka.actor.default-dispatcher", "akka.actor.internal-dispatcher",
        ];
        foreach (var dispatcher in dispatchers)
        {
            var name = dispatcher[(dispatcher.LastIndexOf('.') + 1)..];
            Start(two, name, (message, sender) =>
            {
                loops.Add(EventLoop.Current);
                sender.Tell(message);
            }, dispatcher);
            await ResolveRemote(one, two, name).Ask<string>("hello").InTime();
        }

        loops.Distinct().ShouldHaveSingleItem().ShouldNotBeNull();
    }

    [Fact]
    [Trait("Row", "RP-3")]
    public async Task With_the_threads_runtime_each_actor_has_its_own_thread_until_the_system_terminates()
    {
        string[] actors = ["node", "election", "storage", "snapshots", "clock"];
        var threads = new ConcurrentQueue<Thread>();
        await using (var systems = new NodeSystems())
        {
            var system = systems.Create(runtime: NodeRuntime.Threads);
            foreach (var actor in actors)
            {
                await Start(system, actor, (message, sender) =>
                {
                    threads.Enqueue(Thread.CurrentThread);
                    sender.Tell(message);
                }, AkkaSettings.GetDispatcher(actor)).Ask<string>("hello").InTime();
            }
        }

        threads.Select(thread => thread.Name).ShouldBe(actors.Select(actor => $"actorquorum {actor}"));
        await Eventually.ShouldBeAsync(() => threads.All(thread => !thread.IsAlive), "the threads exit");
    }

    /// <summary>In the worst case, all in-flight appends are queued before the first byte is sent.</summary>
    [Theory]
    [InlineData(64, 8)]
    [InlineData(1, 100)]
    public void The_send_queue_has_room_for_a_full_append_window_and_for_a_frame(int window, int frameMiB)
    {
        var limits = new LimitOptions { AppendWindow = window, FrameSizeBytes = frameMiB << 20 };
        var settings = AkkaSettings.Create(
            new() { Address = new("127.0.0.1", 7101), Limits = limits, Loggers = new RecordingLoggers() });
        var capacityBytes = settings.GetByteSize("akka.remote.socket.send-queue")!.Value;
        capacityBytes.ShouldBeGreaterThan((long)window * (limits.AppendSizeBytes + limits.RequestSizeBytes));
        capacityBytes.ShouldBeGreaterThan(limits.FrameSizeBytes);
    }

    [Fact]
    public async Task A_port_in_use_is_reported()
    {
        await using var systems = new NodeSystems();
        var port = GetAddress(systems.Create()).Port!.Value;
        var error = Should.Throw<IOException>(() => systems.Create(port: port));
        error.Message.ShouldContain($"127.0.0.1:{port}: the address is in use");
        error.InnerException.ShouldBeOfType<SocketException>();
    }

    [Fact]
    public async Task A_stopped_member_does_not_flood_the_log()
    {
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(), systems.Create(port: FreePort.Tcp()));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        var echo = ResolveRemote(one, two, "echo");
        await echo.Ask<string>("hello").InTime();
        await two.Terminate().InTime();
        await Eventually.ShouldBeAsync(
            () =>
            {
                echo.Tell("hello");
                return systems.Loggers.Has("Tried to associate with unreachable remote address");
            },
            "a connection to the stopped member is attempted");

        systems.Loggers.VisibleLines.ShouldBeEmpty();
    }
}
