using System.Buffers.Binary;
using System.Net;
using System.Net.NetworkInformation;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;
using Microsoft.Extensions.Time.Testing;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.Remoting;

public sealed class SocketTransportTests
{
    private const int PeerQueue = 100;
    private const int MessageBytes = 100_000;

    public static bool HasIPv6 => NetworkInterface.GetAllNetworkInterfaces().Any(
        network => network.GetIPProperties().UnicastAddresses.Any(unicast => unicast.Address.Equals(IPAddress.IPv6Loopback)));

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(NodeRuntime.Loop, false)]
    [InlineData(NodeRuntime.Loop, true)]
    [InlineData(NodeRuntime.Pool, false)]
    public async Task Messages_of_all_sizes_arrive_completely_and_in_order(NodeRuntime runtime, bool tls)
    {
        const int messages = 3000;
        using var certificates = new Certificates();
        using var authority = Certificates.Authority("ours");
        await using var systems = new NodeSystems();
        var settings = TestPeerMessage.Settings + (tls ? certificates.Settings(authority) : "");
        var (one, two) = (systems.Create(settings, runtime), systems.Create(settings, runtime));
        var (next, mismatches) = (0, 0);
        var all = new TaskCompletionSource();
        Start(two, "receiver", (message, _) =>
        {
            if (!((TestPeerMessage)message).Bytes.AsSpan().SequenceEqual(Content(next))) mismatches++;
            if (++next == messages) all.SetResult();
        });
        var receiver = ResolveRemote(one, two, "receiver");
        for (var i = 0; i < messages; i++) receiver.Tell(new TestPeerMessage(Content(i)));
        await all.Task.InTime();
        mismatches.ShouldBe(0);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(NodeRuntime.Loop)]
    [InlineData(NodeRuntime.Threads)]
    public async Task Reading_stops_while_the_receiver_is_blocked(NodeRuntime runtime)
    {
        const int messages = 60_000;
        await using var systems = new NodeSystems();
        var limits = new LimitOptions { PeerQueue = PeerQueue };
        var one = systems.Create($"{TestPeerMessage.Settings}akka.remote.socket.stall-timeout = 60s");
        var two = systems.Create(TestPeerMessage.Settings, runtime, limits);
        using var gate = new Gate();
        var count = 0;
        var (blocked, all) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        Start(two, "receiver", (_, _) =>
        {
            blocked.TrySetResult();
            gate.Wait();
            if (++count == messages) all.SetResult();
        });
        var receiver = ResolveRemote(one, two, "receiver");
        var load = two.Settings.Setup.Get<InboundLoad>().Value;
        receiver.Tell(new TestPeerMessage([]));
        await blocked.Task.InTime();
        for (var i = 1; i < messages; i++) receiver.Tell(new TestPeerMessage(new byte[1000]));

        // The receiver already holds the first message. A loop can block the socket's own thread, and reading then stops even earlier.
        if (runtime == NodeRuntime.Threads) await Eventually.ShouldBeAsync(() => load.Messages >= PeerQueue - 1, "the limit is reached");

        // A single socket read can overshoot the limit.
        var maxMessages = PeerQueue + (64 << 10) / 1000;
        var checks = 0;
        await Eventually.ShouldBeAsync(
            () =>
            {
                load.Messages.ShouldBeLessThanOrEqualTo(maxMessages);
                return ++checks == 50;
            },
            "the load stays within the limit");
        gate.Open();
        await all.Task.InTime();

        // Poll, because Akka's heartbeats briefly count as load.
        await Eventually.ShouldBeAsync(() => (load.Messages, load.Bytes) == (0, 0), "the load drops to zero");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Only_the_connection_of_a_peer_that_reads_nothing_is_closed()
    {
        await using var systems = new NodeSystems();
        var one = systems.Create($"{TestPeerMessage.Settings}akka.remote.socket.stall-timeout = 300ms");
        var stuck = systems.Create(TestPeerMessage.Settings, NodeRuntime.Threads, new() { PeerQueue = PeerQueue });
        var healthy = systems.Create();
        using var gate = new Gate();
        Start(stuck, "receiver", (_, _) => gate.Wait());
        Start(healthy, "echo", (message, sender) => sender.Tell(message));

        var line = $"Closed the connection with 127.0.0.1:{GetAddress(stuck).Port}: it has not read any data for 0.3 s.";
        await FloodAsync(one, stuck, () => systems.Loggers.Has(line), "the stalled connection is closed");
        (await ResolveRemote(one, healthy, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
        gate.Open();
    }

    [Fact]
    public async Task The_send_queue_shows_the_messages_that_a_peer_has_not_read()
    {
        await using var systems = new NodeSystems();
        var one = systems.Create($"{TestPeerMessage.Settings}akka.remote.socket.stall-timeout = 60s");
        var stuck = systems.Create(TestPeerMessage.Settings, NodeRuntime.Threads, new() { PeerQueue = PeerQueue });
        using var gate = new Gate();
        Start(stuck, "receiver", (_, _) => gate.Wait());
        var (queues, peer) = (PeerSocketRegistry.Get(one), GetAddress(stuck));

        await FloodAsync(
            one, stuck, () => queues.MeasureQueue(peer) is { Messages: > 100 } queue && queue.Bytes > 100 * MessageBytes, "messages wait");
        queues.MeasureQueue(peer.WithPort(1)).ShouldBe(default);
        gate.Open();
        await Eventually.ShouldBeAsync(() => queues.MeasureQueue(peer) == default, "the queue is empty");
    }

    [Fact]
    public async Task An_oversized_frame_closes_only_its_own_connection()
    {
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(), systems.Create());
        Start(two, "echo", (message, sender) => sender.Tell(message));
        var echo = ResolveRemote(one, two, "echo");
        await echo.Ask<string>("hello").InTime();
        using var unknownPeer = await RawConnection.OpenAsync(GetEndPoint(two));
        await unknownPeer.SendHandshakeAsync("stranger");
        await unknownPeer.SendAsync(RawConnection.Length(int.MaxValue));
        await unknownPeer.WaitForCloseAsync();
        await Eventually.ShouldBeAsync(() => systems.Loggers.Has("it sent a frame of 2147483647 bytes"), "the refusal is logged");
        (await echo.Ask<string>("still there").InTime()).ShouldBe("still there");
        systems.Loggers.VisibleLines.Count().ShouldBe(1, string.Join('\n', systems.Loggers.VisibleLines));
    }

    [Fact]
    public async Task A_message_over_the_frame_size_is_reported_and_all_others_arrive()
    {
        var limits = new LimitOptions { FrameSizeBytes = 64 << 10 };
        await using var systems = new NodeSystems();
        var one = systems.Create(TestPeerMessage.Settings, limits: limits);
        var two = systems.Create(TestPeerMessage.Settings, limits: limits);
        var largest = 0;
        var last = new TaskCompletionSource();
        Start(two, "receiver", (message, _) =>
        {
            largest = Math.Max(largest, ((TestPeerMessage)message).SizeBytes);
            if (((TestPeerMessage)message).SizeBytes == 0) last.SetResult();
        });
        var receiver = ResolveRemote(one, two, "receiver");
        for (var size = (128 << 10) - 300; size <= 128 << 10; size++) receiver.Tell(new TestPeerMessage(new byte[size]));
        receiver.Tell(new TestPeerMessage([]));
        await last.Task.InTime();
        largest.ShouldBeGreaterThan((128 << 10) - 300);
        systems.Loggers.VisibleLines.ShouldNotBeEmpty();
        const string lost = "A message between members was lost: Discarding oversized payload";
        systems.Loggers.VisibleLines.ShouldAllBe(line => line.Contains(lost, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Messages_sent_before_a_system_terminates_arrive()
    {
        // While the link's clock stands still, the receiver sends no receipts.
        await using var systems = new NodeSystems { LinkTime = new FakeTimeProvider() };
        var two = systems.Create(TestPeerMessage.Settings + NoHeartbeats);
        var goodbyes = 0;
        Start(two, "receiver", (message, sender) =>
        {
            if (message is "hello") sender.Tell("hello");
            else if (((TestPeerMessage)message).SizeBytes == 0) Interlocked.Increment(ref goodbyes);
        });
        for (var round = 1; round <= 20; round++)
        {
            var one = systems.Create(TestPeerMessage.Settings + "\nakka.remote { flush-wait-on-shutdown = 30s, shutdown-timeout = 40s }");
            var receiver = ResolveRemote(one, two, "receiver");
            await receiver.Ask<string>("hello").InTime();
            for (var i = 0; i < 100; i++) receiver.Tell(new TestPeerMessage(new byte[10_000]));
            receiver.Tell(new TestPeerMessage([]));
            await one.Terminate().InTime();
            await Eventually.ShouldBeAsync(() => Volatile.Read(ref goodbyes) == round, $"goodbye {round} arrives");
        }
    }

    [Fact]
    public async Task The_transport_can_use_an_open_listener()
    {
        await using var systems = new NodeSystems();
        var socket = await PeerSockets.ListenAsync(HostAndPort.Parse("127.0.0.1:0"), CancellationToken.None);
        var port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        var (one, two) = (systems.Create(), systems.Create(listener: socket));
        GetAddress(two).Port.ShouldBe(port);
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    [Fact]
    public async Task A_caller_with_another_protocol_is_refused_with_one_log_line()
    {
        await using var systems = new NodeSystems();
        using var unknownPeer = await RawConnection.OpenAsync(GetEndPoint(systems.Create()));
        await unknownPeer.SendAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await unknownPeer.WaitForCloseAsync();
        await Eventually.ShouldBeAsync(() => systems.Loggers.VisibleLines.Any(), "the refusal is logged");
        systems.Loggers.VisibleLines.ShouldHaveSingleItem().ShouldContain("it does not use the protocol of this cluster's members.");
    }

    [Fact]
    public async Task An_invalid_frame_closes_the_connection_without_a_stack_trace()
    {
        await using var systems = new NodeSystems();
        using var unknownPeer = await RawConnection.OpenAsync(GetEndPoint(systems.Create()));
        await unknownPeer.SendAsync(RawConnection.Frame([1, 2, 3, 4, 5, 6, 7, 8, 9]));
        await unknownPeer.WaitForCloseAsync();
        systems.Loggers.VisibleLines.ShouldBeEmpty();
    }

    [Fact]
    public async Task Idle_connections_are_closed_after_the_handshake_timeout()
    {
        await using var systems = new NodeSystems();
        using var idle = await RawConnection.OpenAsync(GetEndPoint(systems.Create("akka.remote.socket.handshake-timeout = 100ms")));
        await idle.WaitForCloseAsync();
    }

    [Fact]
    public async Task Too_many_idle_connections_do_not_keep_members_out()
    {
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(), systems.Create("akka.remote.socket { handshake-timeout = 1h, pending-connections = 2 }"));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        using var oldest = await RawConnection.OpenAsync(GetEndPoint(two));
        using var older = await RawConnection.OpenAsync(GetEndPoint(two));
        using var newest = await RawConnection.OpenAsync(GetEndPoint(two));
        await oldest.WaitForCloseAsync();
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
        await older.WaitForCloseAsync();
    }

    [Theory]
    [InlineData(64, false)]
    [InlineData(1000, false)]
    [InlineData(1000, true)]
    public async Task A_member_restarts_while_silent_connections_are_open(int count, bool tls)
    {
        using var certificates = new Certificates();
        using var authority = Certificates.Authority("ours");
        await using var systems = new NodeSystems();
        var settings = tls ? certificates.Settings(authority) : "";
        var port = FreePort.Tcp();
        var (one, two) = (systems.Create(settings, port: port), systems.Create(settings));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");

        var silent = new List<RawConnection>();
        for (var i = 0; i < count; i++) silent.Add(await RawConnection.OpenAsync(GetEndPoint(two)));
        await one.Terminate().InTime();
        (await ResolveRemote(systems.Create(settings, port: port), two, "echo").Ask<string>("again").InTime()).ShouldBe("again");
        silent.ForEach(connection => connection.Dispose());
    }

    [SkippableFact]
    public async Task One_host_cannot_use_up_all_connections()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux routes all of 127.0.0.0/8 to loopback.");
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(), systems.Create("akka.remote.socket.connections = 4"));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        var unknownPeers = new List<RawConnection>();
        for (var i = 0; i < 4; i++)
        {
            unknownPeers.Add(await RawConnection.OpenAsync(GetEndPoint(two), from: "127.0.0.9"));
            await unknownPeers[i].SendHandshakeAsync($"stranger{i}");
            await unknownPeers[i].ReadAnswerAsync();
        }

        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
        unknownPeers.ForEach(connection => connection.Dispose());
    }

    [Fact]
    public async Task Without_TLS_a_node_listens_on_loopback_only()
    {
        const string everywhere = "akka.remote.socket { listen-hostname = 0.0.0.0, listen-port = 0 }\n";
        await using var systems = new NodeSystems();
        using var certificates = new Certificates();
        using var authority = Certificates.Authority("ours");
        Should.Throw<IOException>(() => systems.Create(everywhere)).Message.ShouldContain("or actorquorum.peers.insecure = true");
        systems.Create(everywhere + certificates.Settings(authority));
        systems.Loggers.VisibleLines.ShouldBeEmpty();
        systems.Create(everywhere + "akka.remote.socket.insecure = on");
        systems.Loggers.VisibleLines.ShouldHaveSingleItem().ShouldContain("Peers do not use TLS");
    }

    [SkippableFact]
    public async Task Members_reach_each_other_over_IPv6()
    {
        Skip.IfNot(HasIPv6, "IPv6 is not available.");
        await using var systems = new NodeSystems();
        var (one, two) = (systems.Create(host: "::1"), systems.Create(host: "::1"));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    [Fact]
    [Trait("Row", "CO-7")]
    public async Task Another_transport_can_replace_the_sockets()
    {
        await using var systems = new NodeSystems();
        var registry = Guid.NewGuid();
        string Settings(string name) => $$"""
            akka.remote {
              enabled-transports = ["akka.remote.memory"]
              memory {
                transport-class = "Akka.Remote.Transport.TestTransport, Akka.Remote"
                registry-key = "{{registry}}"
                local-address = "test://actorquorum@{{name}}:1"
                maximum-payload-bytes = 32000b
                scheme-identifier = test
              }
            }
            """;
        var (one, two) = (systems.Create(Settings("one")), systems.Create(Settings("two")));
        Start(two, "echo", (message, sender) => sender.Tell(message));
        GetAddress(two).ToString().ShouldBe("akka.test://actorquorum@two:1");
        (await ResolveRemote(one, two, "echo").Ask<string>("hello").InTime()).ShouldBe("hello");
    }

    /// <summary>Keeps the send queue filled. A fixed amount might fit into the sockets, whose buffers the system chooses.</summary>
    private static Task FloodAsync(ActorSystem sender, ActorSystem stuck, Func<bool> until, string description) => Eventually.ShouldBeAsync(
        () =>
        {
            for (var i = 0; i < 4 && PeerSocketRegistry.Get(sender).MeasureQueue(GetAddress(stuck)).Messages < 200; i++)
                ResolveRemote(sender, stuck, "receiver").Tell(new TestPeerMessage(new byte[MessageBytes]));
            return until();
        },
        description);

    /// <summary>Creates a payload that is usually small, but sometimes far larger than the socket buffers.</summary>
    private static byte[] Content(int number)
    {
        var random = new Random(number);
        var bytes = new byte[sizeof(int) + (number % 100 == 99 ? random.Next(4 << 20) : random.Next(2000))];
        random.NextBytes(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes, number);
        return bytes;
    }

    /// <summary>
    /// Blocks an actor until the gate is opened. Disposal also opens it, because a system with a blocked actor cannot terminate.
    /// </summary>
    private sealed class Gate : IDisposable
    {
        private readonly TaskCompletionSource _open = new();

        public void Wait() => _open.Task.GetAwaiter().GetResult();

        public void Open() => _open.TrySetResult();

        public void Dispose() => Open();
    }
}
