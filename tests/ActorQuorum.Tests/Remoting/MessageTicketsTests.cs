using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Google.Protobuf;

namespace ActorQuorum.Tests.Remoting;

public sealed class MessageTicketsTests
{
    private readonly ManualTime _time = new();
    private readonly MessageTickets _tickets;

    public MessageTicketsTests() => _tickets = new(_time) { IsEnabled = true };

    /// <summary>The earlier releases use no tickets.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Messages_arrive_in_order_whichever_side_uses_tickets(bool doesSender, bool doesReceiver)
    {
        await using var systems = new NodeSystems();
        var (one, two) = (new TestMember(systems, 1), new TestMember(systems, 2));
        MessageTickets.Get(one.System).IsEnabled.ShouldBeTrue();
        (MessageTickets.Get(one.System).IsEnabled, MessageTickets.Get(two.System).IsEnabled) = (doesSender, doesReceiver);
        await one.ConnectAsync(two);

        // Near 16 KiB, the lengths in the frame grow from two bytes to three, one after another.
        int[] sizes = [.. Enumerable.Range(150, 150), .. Enumerable.Range(16_200, 200), 60_000, 70_000, 900_000, 1];
        foreach (var size in sizes) one.Peers.Send(two.Id, CreateForward(size)).ShouldBeTrue();
        await two.ShouldReceiveAsync(message => message is FromPeer(_, Forward { RequestId: 1 }), "the last message arrives");

        var received = two.Messages.OfType<FromPeer>().Select(each => (Forward)each.Message).ToList();
        received.Select(forward => forward.Payload.Length).ShouldBe(sizes);
        received.Count(forward => !forward.Payload.Span.SequenceEqual(CreateBytes(forward.Payload.Length))).ShouldBe(0);
    }

    [Fact]
    public async Task A_transport_with_an_adapter_sends_whole_messages()
    {
        const string Throttled = "akka.remote.socket.applied-adapters = [trttl]";
        await using var systems = new NodeSystems();
        var (one, two) = (new TestMember(systems, 1, akka: Throttled), new TestMember(systems, 2, akka: Throttled));
        await one.ConnectAsync(two);

        MessageTickets.Get(one.System).IsEnabled.ShouldBeFalse();
        one.Peers.Send(two.Id, CreateForward(1000)).ShouldBeTrue();
        await two.ShouldReceiveAsync(message => message is FromPeer(_, Forward { Payload.Length: 1000 }), "the message arrives");
    }

    [Fact]
    public void A_message_is_allocated_once_on_its_way_and_has_the_usual_frame()
    {
        var (message, buffer) = (MessageEncoding.Measure(default, CreateForward(50_000)), new SendBuffer());
        SendAndReceive().ShouldBe(message.ToArray());
        buffer.GetSlice(0)[FrameBuffer.PrefixBytes..].ToArray().ShouldBe(ToFrame(message.ToArray()));

        var before = GC.GetAllocatedBytesForCurrentThread();
        SendAndReceive();
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeInRange(50_000, 52_000);

        byte[] SendAndReceive()
        {
            buffer.Clear();
            MessageTickets.TryAppend(ByteString.CopyFrom(ToFrame(_tickets.Serialize(message))), buffer, long.MaxValue).ShouldBeTrue();
            return Redeem(_tickets.CopyIncoming(buffer.GetSlice(0)[FrameBuffer.PrefixBytes..]));
        }
    }

    [Fact]
    public void The_send_queue_counts_the_message_and_not_its_ticket()
    {
        var frame = ToFrame(_tickets.Serialize(MessageEncoding.Measure(default, CreateForward(1000))));
        MessageTickets.TryAppend(ByteString.CopyFrom(frame), new(), roomBytes: 1000).ShouldBeFalse();
    }

    [Fact]
    public void Dropped_frames_hold_a_limited_number_of_messages_for_a_limited_time()
    {
        var frame = ToFrame(CreateBytes(1000));
        var dropped = Enumerable.Range(0, 2 * MessageTickets.Slots).Select(_ => _tickets.CopyIncoming(frame)).ToList();
        dropped.Count(copy => copy.Length < frame.Length).ShouldBe(MessageTickets.Slots);

        _time.Advance(MessageTickets.MaxWait);
        var next = _tickets.CopyIncoming(ToFrame(CreateBytes(2000)));

        next.Length.ShouldBeLessThan(100);
        Should.Throw<MalformedMessageException>(() => MessageEncoding.DecodeHeader(Redeem(dropped[0]), out _));
        Redeem(next).ShouldBe(CreateBytes(2000));
    }

    private static byte[] CreateBytes(int size) => [.. Enumerable.Range(size, size).Select(number => (byte)number)];

    private static Forward CreateForward(int size) => new(size, RequestKind.Command, CreateBytes(size), TimeSpan.Zero);

    /// <summary>The three bytes after the message are the serializer's id.</summary>
    private static byte[] ToFrame(byte[] message) => Field(
        1, Field(2, [.. Field(1, [1, 2]), .. Field(2, [.. Field(1, message), 16, 0xBD, 0x37, .. Field(3, [4, 5])]), .. Field(4, [6])]));

    private static byte[] Field(int number, byte[] content)
    {
        var bytes = new byte[WireWriter.LengthFieldSize(content.Length)];
        new WireWriter(bytes).Bytes(number, content);
        return bytes;
    }

    private byte[] Redeem(ByteString frame) => _tickets.Redeem(RemoteFrame.FindMessage(frame.Memory).ToArray());
}
