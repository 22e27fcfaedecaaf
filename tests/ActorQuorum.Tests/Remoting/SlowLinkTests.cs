using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;
using static ActorQuorum.Tests.ActorSystems.NodeSystems;

namespace ActorQuorum.Tests.Remoting;

/// <summary>The receiver's own heartbeats set the pace of these links, so a slow machine slows the timeouts and the bytes alike.</summary>
public sealed class SlowLinkTests
{
    private const string ShortTimeouts = """
        akka.remote {
          transport-failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 2s }
          socket.stall-timeout = 2s
        }
        """;

    /// <summary>The link really breaks if the whole process stands still for this long. A busy machine can stop it for seconds.</summary>
    private const string LongerTimeouts = """
        akka.remote {
          transport-failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 20s }
          socket.stall-timeout = 20s
        }
        """;

    /// <summary>At most five heartbeats and four receipts arrive in a second, so this many take longer than both timeouts.</summary>
    private const int SlowSteps = 200;

    [Fact]
    public async Task Messages_that_take_longer_than_all_timeouts_arrive()
    {
        const int messages = 8;
        await using var systems = new NodeSystems();
        using var link = new TcpListener(IPAddress.Loopback, 0);
        link.Start();
        var socket = await PeerSockets.ListenAsync(HostAndPort.Parse("127.0.0.1:0"), CancellationToken.None);
        var one = systems.Create(TestPeerMessage.Settings + LongerTimeouts);
        var two = systems.Create(TestPeerMessage.Settings + LongerTimeouts, port: ((IPEndPoint)link.LocalEndpoint).Port, listener: socket);
        var received = 0;
        Start(two, "receiver", (_, _) => Interlocked.Increment(ref received));

        // Together, the messages exceed the buffers of the sockets, so the sender's write blocks.
        for (var i = 0; i < messages; i++) ResolveRemote(one, two, "receiver").Tell(new TestPeerMessage(new byte[4 << 20]));
        using var near = await link.AcceptTcpClientAsync().InTime();
        using var far = new TcpClient();
        await far.ConnectAsync((IPEndPoint)socket.LocalEndPoint!);
        for (var step = 0; step < SlowSteps; step++)
        {
            await CarryAsync(near, far);
            await CarryAsync(far, near);
        }

        SendQueues.Get(one).GetReceiptAge(GetAddress(two)).ShouldNotBeNull();
        SendQueues.Get(two).IsSlowFrameArriving.ShouldBeTrue();
        _ = near.GetStream().CopyToAsync(far.GetStream());
        _ = far.GetStream().CopyToAsync(near.GetStream());
        await Eventually.ShouldBeAsync(() => Volatile.Read(ref received) == messages, "all messages arrive");
    }

    [Fact]
    public async Task A_peer_that_falls_silent_inside_a_frame_loses_its_connection()
    {
        await using var systems = new NodeSystems();
        using var peer = await RawConnection.OpenAsync(GetEndPoint(systems.Create(ShortTimeouts)));
        await peer.SendHandshakeAsync("stranger");
        await peer.ReadAnswerAsync();
        await peer.SendAsync([.. RawConnection.Length(1000), 1, 2, 3]);
        await peer.WaitForCloseAsync().InTime();
    }

    private static async Task CarryAsync(TcpClient from, TcpClient to)
    {
        var bytes = new byte[1024];
        var count = await from.GetStream().ReadAsync(bytes).AsTask().InTime();
        count.ShouldBeGreaterThan(0, "the connection stays open");
        await to.GetStream().WriteAsync(bytes.AsMemory(0, count));
    }
}
