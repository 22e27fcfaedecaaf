using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.Remoting;

public sealed class SlowLinkTests
{
    private const string ShortTimeouts = """
        akka.remote {
          transport-failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 2s }
          socket.stall-timeout = 2s
        }
        """;

    /// <summary>Akka sends no heartbeats of its own here, and the stall timeout runs on the test's clock.</summary>
    private static readonly string s_manualTimeouts = $$"""
        akka.remote {
          transport-failure-detector {
            implementation-class = "{{typeof(CountingDetector).AssemblyQualifiedName}}"
            heartbeat-interval = 1h
            acceptable-heartbeat-pause = 2s
          }
          socket.stall-timeout = 10s
        }
        """;

    [Fact]
    public async Task Messages_that_take_longer_than_all_timeouts_arrive()
    {
        const int messages = 8;
        const int stepsBeforeReceipts = 10;
        var time = new ManualTime();
        await using var systems = new NodeSystems { LinkTime = time };
        using var link = new TcpListener(IPAddress.Loopback, 0);
        link.Start();
        var socket = await PeerSockets.ListenAsync(HostAndPort.Parse("127.0.0.1:0"), CancellationToken.None);
        var settings = TestPeerMessage.Settings + s_manualTimeouts;
        var one = systems.Create(settings);
        var two = systems.Create(settings, port: ((IPEndPoint)link.LocalEndpoint).Port, listener: socket);
        var received = 0;
        Start(two, "receiver", (_, _) => Interlocked.Increment(ref received));

        // Together, the messages exceed the buffers of the sockets, so the sender's write blocks.
        for (var i = 0; i < messages; i++) ResolveRemote(one, two, "receiver").Tell(new TestPeerMessage(new byte[4 << 20]));
        using var near = await link.AcceptTcpClientAsync().InTime();
        using var far = new TcpClient();
        await far.ConnectAsync((IPEndPoint)socket.LocalEndPoint!);
        _ = far.GetStream().CopyToAsync(near.GetStream());

        // The handshake, and the start of the first message.
        for (var carried = 0; carried < 8 << 10;) carried += await CarryAsync(near, far);

        // In 30 s, the link carries 100 KiB. Each piece must count as a sign of life on both sides.
        for (var step = 0; step < 100; step++)
        {
            var (senderBefore, receiverBefore) = (CountingDetector.Count(one), CountingDetector.Count(two));
            time.Advance(TimeSpan.FromMilliseconds(300));
            await CarryAsync(near, far);
            await Eventually.ShouldBeAsync(() => CountingDetector.Count(two) > receiverBefore, "the receiver notices the piece");
            if (step < stepsBeforeReceipts) continue;
            await Eventually.ShouldBeAsync(
                () => PeerSocketRegistry.Get(one).GetReceiptAge(GetAddress(two)) == TimeSpan.Zero
                    && CountingDetector.Count(one) > senderBefore,
                "the sender gets a receipt");
        }

        PeerSocketRegistry.Get(two).IsSlowFrameArriving.ShouldBeTrue();
        _ = near.GetStream().CopyToAsync(far.GetStream());
        await Eventually.ShouldBeAsync(() => Volatile.Read(ref received) == messages, "all messages arrive");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_peer_that_falls_silent_inside_a_frame_loses_its_connection()
    {
        await using var systems = new NodeSystems();
        using var peer = await RawConnection.OpenAsync(GetEndPoint(systems.Create(ShortTimeouts)));
        await peer.SendHandshakeAsync("stranger");
        await peer.ReadAnswerAsync();
        await peer.SendAsync([.. RawConnection.Length(1000), 1, 2, 3]);
        await peer.WaitForCloseAsync().InTime();
    }

    private static async Task<int> CarryAsync(TcpClient from, TcpClient to)
    {
        var bytes = new byte[1024];
        var count = await from.GetStream().ReadAsync(bytes).AsTask().InTime();
        count.ShouldBeGreaterThan(0, "the connection stays open");
        await to.GetStream().WriteAsync(bytes.AsMemory(0, count));
        return count;
    }

    /// <summary>Replaces Akka's failure detector, which has its own clock. It counts the signs of life in a system.</summary>
    private sealed class CountingDetector : FailureDetector
    {
        private static readonly ConditionalWeakTable<EventStream, StrongBox<int>> s_counts = [];
        private readonly StrongBox<int> _count;

        // Akka needs exactly these parameters.
        public CountingDetector(Config config, EventStream events) => _count = s_counts.GetOrCreateValue(events);

        public override bool IsAvailable => true;

        public override bool IsMonitoring => true;

        public static int Count(ActorSystem system) => Volatile.Read(ref s_counts.GetOrCreateValue(system.EventStream).Value);

        public override void HeartBeat() => Interlocked.Increment(ref _count.Value);
    }
}
