using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>A router tells the core whether a query may wait for a heartbeat, and names its witness.</summary>
internal static class ConfirmationSearch
{
    private const int ManyLeases = 3;

    private static readonly MemberId s_peer = new(2);

    [SearchKind("confirmations", seeds: 2)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        Renew(random);
        Forward(random);
    }

    private static T Take<T>(RouterRig rig) => Assert.Single(rig.Flush().Select(sent => sent.Message).OfType<T>());

    /// <summary>Only a timer's renewal among many leases may wait. Late ones and those of a tight loop must not.</summary>
    private static void Renew(Random random)
    {
        var rig = new RouterRig(FeatureLevel.Initial, TestReplica.Options with { Limits = new() { ManyLeases = ManyLeases } });
        rig.Elect(rig.Node.Self);
        rig.Flush();
        for (var round = 0; round < 200; round++)
        {
            var ids = Enumerable.Range(1, ManyLeases + random.Next(-1, 2)).ToList();
            var ttl = random.Pick(2, 10, 60);
            rig.Leases.Handle(new StateApplied(new(true, [.. ids.Select(id => new LeaseChange(LeaseChangeKind.Granted, id, ttl))]), []));
            var (pause, isOnTime) = random.Pick(
                (0.4 * random.NextDouble(), false), (ttl / 3.0, true), (1.1, true), (ttl * (0.7 + (0.25 * random.NextDouble())), false));
            rig.Tick(TimeSpan.FromSeconds(pause));
            var renews = !random.OneIn(4);
            var id = random.Next(ids.Count + 1);
            var call = new Call(RequestKind.Lease, renews ? LeaseRequests.KeepAlive(id) : LeaseRequests.TimeToLive(id));
            rig.Router.Accept(call.Request);
            var read = Take<Read>(rig);
            Assert.Equal(renews && isOnTime && id > 0 && ids.Count >= ManyLeases, read.CanWait);

            // A renewal does not wait for earlier commands.
            var keepAlives = rig.Node.Tally.KeepAlives;
            rig.Confirm(read.RequestId, rig.Applied + 1);
            Assert.Equal(renews && id > 0, call.Outcome is not null);
            rig.Publish(rig.Applied + 1);
            rig.Flush();
            Assert.Equal((keepAlives + (renews ? 1 : 0), 0), (rig.Node.Tally.KeepAlives, rig.Pending.Count));
        }
    }

    /// <summary>A follower that may have forgotten a term is no witness. One with a wrong revision answers nothing.</summary>
    private static void Forward(Random random)
    {
        var leader = new RouterRig(FeatureLevel.Current);
        leader.Elect(leader.Node.Self);
        leader.Node.Revisions.Record(index: 1, revision: 5);
        for (var term = 1; term < 8; term++)
        {
            var follower = new RouterRig(FeatureLevel.Current);
            var canWitness = random.OneIn(2);
            var differs = random.OneIn(2);
            follower.Elect(s_peer, term);
            follower.Node.View.Core = follower.Node.View.Core with { CanWitness = canWitness };
            follower.Node.Revisions.Record(index: 1, differs ? 6 : 5);
            follower.Router.Accept(new Call(RequestKind.Command, StoredText.Put("key", "value")).Request);
            Assert.True(Take<Forward>(follower) is { AnswersItself: true, Term: 0 });

            var call = new Call(RequestKind.Query, StoredText.Get("key"));
            follower.Router.Accept(call.Request);
            leader.Router.Accept(s_peer, Take<Forward>(follower));
            var read = Take<Read>(leader);
            Assert.Equal(canWitness ? new ReadWitness(s_peer, follower.Node.Storage.Incarnation, term) : null, read.Witness);
            leader.Confirm(read.RequestId, index: 1);
            follower.Router.OnReply(s_peer, Take<ForwardReply>(leader));
            Assert.Equal(differs ? QuorumError.NoLeader : Call.Read, call.Outcome);
        }
    }
}
