using ActorQuorum.Commands;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Leases;

namespace ActorQuorum.Tests.Actors.Routing;

public sealed class NodeLeaseTests
{
    private const long Lease = 7;
    private readonly NodeFixture _node = new();

    [Fact]
    public void A_keep_alive_is_answered_when_the_leadership_is_confirmed_however_long_applying_takes()
    {
        BecomeLeaderWithLease();
        var (request, reply) = _node.AskLease(LeaseRequests.KeepAlive(Lease));
        _node.TakeReadIds().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
        _node.Turn(NodeFixture.Self, reads: [new(9, [request.Id])]);
        reply.Answers.ShouldBe(["answered"]);
        LeaseResponses.Read(reply.Result!.Payload).TtlSeconds.ShouldBe(5);
    }

    [Fact]
    public void A_keep_alive_waits_for_a_revoke_that_is_in_the_log()
    {
        BecomeLeaderWithLease();
        var (request, reply) = _node.AskLease(LeaseRequests.KeepAlive(Lease));
        _node.Ask(RequestKind.Command, LeaseRequests.Revoke(Lease), timeout: null);
        _node.Turn(NodeFixture.Self, reads: [new(9, [request.Id])]);
        reply.Answers.ShouldBeEmpty();
        _node.Apply(9, new(false, [new(LeaseChangeKind.Removed, Lease, 5)]));
        reply.Result!.Error.ShouldBe("etcdserver: requested lease not found");
    }

    [Fact]
    public void A_keep_alive_for_an_expired_lease_waits_until_the_lease_is_revoked()
    {
        BecomeLeaderWithLease();
        _node.Advance(TimeSpan.FromSeconds(5.1));
        var expiry = _node.TakeProposals().ShouldHaveSingleItem();
        expiry.OnlyInTerm.ShouldBe(1);
        var (request, reply) = _node.AskLease(LeaseRequests.KeepAlive(Lease));
        _node.TakeReadIds().ShouldBeEmpty();

        _node.Turn(NodeFixture.Self, refused: [new(expiry.RequestId, IsOverloaded: true)]);
        _node.Advance(TimeSpan.FromMilliseconds(1));
        _node.TakeProposals().Length.ShouldBe(1, "the lease expires again");
        _node.Apply(1, new(false, [new(LeaseChangeKind.Removed, Lease, 5)]));
        _node.TakeReadIds().ShouldBe([request.Id]);
        reply.Answers.ShouldBeEmpty();
    }

    [Fact]
    public void A_follower_expires_no_leases_and_forwards_keep_alives()
    {
        BecomeLeaderWithLease();
        _node.Turn(NodeFixture.Other);
        _node.Advance(TimeSpan.FromSeconds(10));
        _node.TakeProposals().ShouldBeEmpty();
        var (request, reply) = _node.AskLease(LeaseRequests.KeepAlive(Lease));
        var forward = _node.Peers.Sent.OfType<Forward>().ShouldHaveSingleItem();
        forward.Kind.ShouldBe(RequestKind.Lease);
        forward.Payload.ToArray().ShouldBe(LeaseRequests.KeepAlive(Lease).ToArray());
        _node.Tell(new FromPeer(NodeFixture.Other, new ForwardReply(request.Id, new(0, null, 1, default), null, null)));
        reply.Answers.ShouldBe(["answered"]);
    }

    [Fact]
    public void A_reelected_leader_restarts_all_lease_timers()
    {
        BecomeLeaderWithLease();
        _node.Advance(TimeSpan.FromSeconds(4));
        _node.Turn(NodeFixture.Other);
        _node.Advance(TimeSpan.FromSeconds(4));
        _node.Term = 3;
        _node.Turn(NodeFixture.Self);
        _node.Advance(TimeSpan.FromSeconds(4.9));
        CountExpiries().ShouldBe(0);
        _node.Advance(TimeSpan.FromSeconds(0.2));
        CountExpiries().ShouldBe(1);

        int CountExpiries() => _node.TakeProposals().Count(proposal => proposal.Payload.Span[1] == (byte)CommandKind.LeasesExpired);
    }

    /// <summary>The ElectionActor publishes a new term before the NodeActor hears of it.</summary>
    [Fact]
    public void An_expiry_belongs_to_the_term_whose_timer_ran_out()
    {
        BecomeLeaderWithLease();
        _node.Node.ElectionStatus.Core = _node.Node.View.Core with { Term = 3 };
        _node.Advance(TimeSpan.FromSeconds(5.1));
        _node.TakeProposals().ShouldHaveSingleItem().OnlyInTerm.ShouldBe(1);
    }

    private void BecomeLeaderWithLease()
    {
        _node.Turn(NodeFixture.Self);
        _node.Apply(1, new(false, [new(LeaseChangeKind.Granted, Lease, 5)]));
    }
}
