using System.Collections.Concurrent;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;

namespace ActorQuorum.Tests.Remoting;

public sealed class LaneTests
{
    private static readonly MessageHeader s_header = new(0xC, new(1), new(2), 1, 1);

    /// <summary>The earlier releases have no lanes.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Messages_arrive_in_order_whichever_side_has_lanes(bool hasSender, bool hasReceiver)
    {
        await using var systems = new NodeSystems();
        var (one, two) = (new TestMember(systems, 1), new TestMember(systems, 2));
        PeerLanes.Get(one.System).AreEnabled = hasSender;
        PeerLanes.Get(two.System).AreEnabled = hasReceiver;
        await one.ConnectAsync(two);

        // Near 128 bytes and 16 KiB, the lengths in the frame grow by a byte, one after another.
        int[] sizes = [.. Enumerable.Range(2, 200), .. Enumerable.Range(16_200, 200), 60_000, 140_000, 900_000, 1];
        foreach (var size in sizes) one.Peers.Send(two.Id, CreateForward(size)).ShouldBeTrue();
        await two.ShouldReceiveAsync(message => message is FromPeer(_, Forward { RequestId: 1 }), "the last message arrives");

        var received = two.Messages.OfType<FromPeer>().Select(each => (Forward)each.Message).ToList();
        received.Select(forward => forward.Payload.Length).ShouldBe(sizes);
        received.Count(forward => !forward.Payload.Span.SequenceEqual(CreateBytes(forward.Payload.Length))).ShouldBe(0);
    }

    [Fact]
    public async Task A_lane_writes_the_frame_that_Akka_writes()
    {
        await using var systems = new NodeSystems();
        var (one, two) = (new TestMember(systems, 1), new TestMember(systems, 2));
        var frames = new ConcurrentQueue<byte[][]>();
        PeerLanes.Get(two.System).Receiver = frame =>
        {
            frames.Enqueue([frame.Path.ToArray(), frame.Manifest.ToArray(), frame.Message.ToArray()]);
            return true;
        };
        var receiver = new RemoteReceiver(NodeSystems.ResolveRemote(one.System, two.System, PeerRouting.Node));
        var lane = new OutboundLane(receiver.Actor.Path.Address, new());

        // Only a frame with exactly the expected fields reaches the receiver.
        lane.Send(receiver, MessageEncoding.EncodeHeader(s_header), CreateForward(300));
        await Eventually.ShouldBeAsync(() => lane.IsOpen, "Akka has written the first message");
        lane.Send(receiver, MessageEncoding.EncodeHeader(s_header), CreateForward(300));
        await Eventually.ShouldBeAsync(() => frames.Count == 2, "both arrive");

        frames.Last().ShouldBe(frames.First());
        lane.IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task A_lane_opens_only_behind_the_newest_message_and_closes_with_its_connection()
    {
        await using var systems = new NodeSystems();
        var endpoint = new BlockingCollection<PeerEnvelope>();
        var receiver = new RemoteReceiver(NodeSystems.Start(systems.Create(), "node", (message, _) => endpoint.Add((PeerEnvelope)message)));
        var connection = new Connection(new("akka.tcp", "actorquorum", "n2", 1));
        var lane = new OutboundLane(connection.RemoteAddress, new());

        Send();
        Send();
        Write(connection);
        lane.IsOpen.ShouldBeFalse();
        Write(new Connection(connection.RemoteAddress.WithPort(2)));
        lane.IsOpen.ShouldBeFalse();
        Send();
        Write(connection);
        Send();
        connection.Frames.ShouldBe(1);

        connection.IsClosed = true;
        Send();
        (lane.IsOpen, endpoint.Take().Number).ShouldBe((false, 4));

        void Send() => lane.Send(receiver, [], CreateForward(1));

        void Write(Connection to)
        {
            OutboundLane.Serialize(endpoint.Take());
            OutboundLane.OnWritten(to, Encode(CreateForward(1)));
        }
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("akka.remote.socket.applied-adapters = [trttl]", false)]
    [InlineData("akka.remote.log-sent-messages = on", false)]
    [InlineData("akka.remote.log-received-messages = on", false)]
    [InlineData("akka.remote.log-frame-size-exceeding = 1000b", false)]
    public async Task A_setting_that_must_see_the_messages_turns_the_lanes_off(string akka, bool areEnabled)
    {
        await using var systems = new NodeSystems();
        var (one, two) = (new TestMember(systems, 1, akka: akka), new TestMember(systems, 2, akka: akka));
        await one.ConnectAsync(two);

        PeerLanes.Get(one.System).AreEnabled.ShouldBe(areEnabled);
        one.Peers.Send(two.Id, CreateForward(1000)).ShouldBeTrue();
        await two.ShouldReceiveAsync(message => message is FromPeer(_, Forward { Payload.Length: 1000 }), "the message arrives");
    }

    [Fact]
    public void A_frame_that_is_cut_short_or_has_more_fields_is_left_to_Akka()
    {
        var frame = Encode(CreateForward(20));

        RemoteFrame.TryRead(frame, out _).ShouldBeTrue();
        Enumerable.Range(0, frame.Length).ShouldAllBe(length => !IsRead(frame.AsMemory(0, length)));
        IsRead((byte[])[.. frame, 0x12, 0]).ShouldBeFalse();
        IsRead((byte[])[.. frame[..^1], 0]).ShouldBeFalse();
        IsRead(LinkProgress.Heartbeat).ShouldBeFalse();
    }

    [Fact]
    public void Sending_a_message_allocates_nothing()
    {
        var (frame, buffer) = (new RemoteFrame([10, 1, 47], MessageEncoding.CreateSized(default, CreateForward(50_000))), new SendBuffer());
        buffer.AppendFrame(frame);

        var before = GC.GetAllocatedBytesForCurrentThread();
        buffer.AppendFrame(frame);

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
    }

    private static bool IsRead(ReadOnlyMemory<byte> frame) => RemoteFrame.TryRead(frame, out _);

    private static byte[] Encode(PeerMessage message)
    {
        var frame = new RemoteFrame([10, 1, 47], MessageEncoding.CreateSized(default, message));
        var bytes = new byte[frame.SizeBytes];
        frame.WriteTo(bytes);
        return bytes;
    }

    private static byte[] CreateBytes(int size) => [.. Enumerable.Range(size, size).Select(number => (byte)number)];

    private static Forward CreateForward(int size) => new(size, RequestKind.Command, CreateBytes(size), TimeSpan.Zero);

    private sealed class Connection(Address remote) : ILaneConnection
    {
        public Address RemoteAddress => remote;

        public bool IsClosed { get; set; }

        public int Frames { get; private set; }

        public bool TryWrite(in RemoteFrame frame)
        {
            if (!IsClosed) Frames++;
            return !IsClosed;
        }
    }
}
