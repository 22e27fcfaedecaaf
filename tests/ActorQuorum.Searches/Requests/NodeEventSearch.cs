using ActorQuorum.Actors;
using ActorQuorum.Actors.Routing;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>A follower's NodeActor has forwarded a put. Each event that decides its fate must reach it, long before its timeout.</summary>
internal sealed class NodeEventSearch
{
    private static readonly MemberId s_leader = new(2);
    private static readonly CommandResult s_success = new(0, null, 7, default);

    private readonly Random _random;
    private readonly ActorRig _rig = new();
    private readonly RecordedPeers _peers = new();
    private readonly RequestInbox _inbox = new();
    private readonly PendingRequests _pending;
    private readonly Replica _node;

    private NodeEventSearch(Random random)
    {
        _random = random;
        var node = TestReplica.Create(_peers, seed: 1 << 20);
        node.Store.RaiseLevel(1, FeatureLevel.Current);
        node.View.State = node.Store.Publish(1, 1);
        node.View.Core = new(Role.Follower, 1, s_leader, 1, 1, true);
        _node = node;
        _pending = new(node);
        _rig.Context.Node = _rig.Context.Start("node", () => new NodeActor(_rig.Context, node, _pending));
        Tell(new ElectionTurn([], [], [], node.View.Core));
    }

    [SearchKind("nodeevents", seeds: 2)]
    public static void Run(ulong seed)
    {
        var search = new NodeEventSearch(new((int)seed));
        for (var round = 0; round < 100; round++) search.RunRound();
    }

    private List<PeerMessage> Tell(object message)
    {
        _rig.Tell(_rig.Context.Node, message);
        _rig.Advance(TimeSpan.Zero);
        return [.. _peers.Take().SelectMany(sent => RouterRig.Unpack(sent.Message))];
    }

    private Forward ExpectForward(object cause) => Assert.Single(Tell(cause).OfType<Forward>(), sent => sent.Kind == RequestKind.Command);

    private void RunRound()
    {
        var call = new Call(RequestKind.Command, StoredText.Put("key", "value"));
        var abandoned = new Call(RequestKind.Query, StoredText.Get("key"));
        _inbox.Add(call.Request);
        _inbox.Add(abandoned.Request);
        Tell(new RequestCancelled(abandoned.Request));
        var forward = ExpectForward(_inbox);
        var inspection = new Inspection(_rig.Context, _node, _ => { });
        Tell(inspection);
        Assert.Contains(inspection, _rig.Election);
        while (_random.OneIn(2)) forward = Repeat(forward);

        var reply = new ForwardReply(forward.RequestId, s_success, null, null);
        var number = WriteEnvelope.Open(forward.Payload, out _).Number!.Value;
        Assert.Equal(number.Number, number.Floor);
        var end = _random.Pick<object>(
            new FromPeer(s_leader, reply), new FromPeer(s_leader, new RequestBatch([], [reply])), new RequestCancelled(call.Request),
            new StateApplied(null, []) { OwnWrites = [new(number.Number, s_success)] });
        Tell(end);
        Assert.Equal((end is RequestCancelled ? null : (object)s_success.Revision, 0), (call.Outcome, _pending.Count));

        // A request that reaches a follower goes back.
        var misdirected = new FromPeer(new(3), _random.Pick<PeerMessage>(forward, new RequestBatch([forward], [])));
        Assert.Equal(QuorumError.NoLeader, Assert.Single(Tell(misdirected).OfType<ForwardReply>()).Error);
    }

    private Forward Repeat(Forward forward)
    {
        if (forward.AnswersItself && _random.OneIn(2)) return ExpectForward(new StateApplied(null, []) { HasSkippedEntries = true });
        _rig.Election.Clear();
        Tell(new PeerLost(s_leader));
        Assert.Contains(new Unreachable(s_leader), _rig.Election);
        return ExpectForward(_random.Pick<object>(
            NodeTick.Instance, new StateApplied(null, []), new FromPeer(s_leader, WritePace.Unlimited)));
    }
}
