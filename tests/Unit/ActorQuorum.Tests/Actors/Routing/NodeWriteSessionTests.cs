using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors.Routing;

public sealed class NodeWriteSessionTests
{
    [Fact]
    public void A_new_number_does_not_change_the_command_that_was_sent()
    {
        var node = new NodeFixture();
        node.Node.Store.RaiseLevel(1, FeatureLevel.Current);
        node.Apply(1);
        node.Turn(NodeFixture.Other);
        var array = new byte[100];
        var put = Command.Prepend(array.AsMemory(90), CommandKind.Put, default);
        var request = new Request(RequestKind.Command, default, put, TimeSpan.FromSeconds(7), new RecordedReply()) { OwnsHeadroom = true };
        node.Tell(request);

        node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, new(9, EtcdErrors.SessionExpired, 1, default), null, null)));
        node.Advance(TimeSpan.FromMilliseconds(100));

        var sent = node.Peers.Sent.OfType<Forward>().Select(forward => forward.Payload).ToList();
        sent.Select(command => WriteEnvelope.Open(command, out _).Number!.Value.Number).ShouldBe([0, 1]);
        sent[0].Span.Overlaps(array).ShouldBeTrue();
    }
}
