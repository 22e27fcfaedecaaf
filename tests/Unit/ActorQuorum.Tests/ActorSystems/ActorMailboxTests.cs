using ActorQuorum.Hosting;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.Remoting;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Tests.ActorSystems;

public sealed class ActorMailboxTests
{
    private readonly InboundLoad _load = new(4, 100);

    [Fact]
    public void Messages_from_peers_count_as_load_until_they_are_dequeued()
    {
        var queue = new ActorMailbox.Queue(_load, dropsAutoReceived: true);
        Enqueue(queue, new TestPeerMessage(new byte[10]), new InboundPayload(ByteString.CopyFrom(new byte[20])), "local");
        (_load.Messages, _load.Bytes).ShouldBe((2, 30));
        queue.TryDequeue(out _).ShouldBeTrue();
        (_load.Messages, _load.Bytes).ShouldBe((1, 20));
        queue.CleanUp(ActorRefs.Nobody, new ActorMailbox.Queue(null, false));
        (_load.Messages, _load.Bytes).ShouldBe((0, 0));
    }

    [Fact]
    public void Actors_of_a_node_get_no_messages_that_Akka_handles_itself()
    {
        var queue = new ActorMailbox.Queue(_load, dropsAutoReceived: true);
        Enqueue(queue, PoisonPill.Instance, Kill.Instance, new Identify(1));
        queue.HasMessages.ShouldBeFalse();
        Enqueue(queue, new Terminated(ActorRefs.Nobody, true, false));
        queue.HasMessages.ShouldBeTrue();
    }

    [Fact]
    public async Task Reading_continues_when_the_mailbox_is_half_empty()
    {
        for (var i = 0; i < 4; i++) _load.Add(1);
        var room = _load.WaitForCapacityAsync();
        _load.Remove(1);
        room.IsCompleted.ShouldBeFalse();
        _load.Remove(1);
        await room.InTime();
        _load.WaitForCapacityAsync().IsCompleted.ShouldBeTrue();
    }

    private static void Enqueue(ActorMailbox.Queue queue, params object[] messages)
    {
        foreach (var message in messages) queue.Enqueue(ActorRefs.Nobody, new Envelope(message, ActorRefs.NoSender));
    }
}
