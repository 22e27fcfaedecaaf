using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>How the router confirms reads and renewals, and how an unhealthy node ends the requests that it cannot serve.</summary>
[Trait("Kind", "gate")]
public sealed class RequestRouterTests
{
    private static readonly MemberId s_peer = new(2);

    private readonly RouterFixture _node = new(FeatureLevel.Current, memory: new(1L << 30, new(long.MaxValue / 2)));

    private MemberId Self => _node.Node.View.Self;

    [Theory, AllCombinations]
    public void A_timeout_blames_a_start_only_if_this_node_or_its_leader_is_starting(
        [Values(1, 2, 3)] int startingMember, [Values(0, 1, 2)] int leader, [Values("no", "silently", "with a reason")] string held)
    {
        const string Progress = "It reads its log.";
        var member = new MemberId((ulong)startingMember);
        _node.Node.Problems.SetReported(member, [new(member, ProblemKind.Starting.ToName(), Progress, "Wait.")]);
        _node.Elect(new((ulong)leader));
        _node.Hold = held == "no" ? null : new(QuorumError.Overloaded, held == "silently" ? null : "held", CanWait: true);
        Call[] calls = [Submit(isRead: true), Submit(isRead: false)];

        _node.Tick(TimeSpan.FromSeconds(1));

        foreach (var call in calls)
        {
            var error = call.Outcome.ShouldBeOfType<QuorumError>();
            call.Mentions(Progress).ShouldBe(leader != 0 && (member == Self || member == _node.Leader) && held != "with a reason");
            call.Mentions("may or may not").ShouldBe(error == QuorumError.OutcomeUnknown);
            (error == QuorumError.LeaderUnreachable).ShouldBe(_node.Leader == s_peer && held == "silently");
            _node.Node.Metrics.GetFailureCount(error).ShouldBe(calls.Count(other => error.Equals(other.Outcome)));
        }
    }

    [Fact]
    public void Commands_that_still_wait_for_memory_are_not_deferred_again()
    {
        var fixture = new RouterFixture(FeatureLevel.Initial, TestReplica.Options with { Log = new() { OvershootBytes = 1 } });
        fixture.Node.StorageStatus.State = fixture.Node.View.State with { QuotaBytes = 0 };
        fixture.Elect(fixture.Node.View.Self);
        for (var i = 0; i < 1000; i++) fixture.Router.Accept(new Call(RequestKind.Command, StringCommands.Put($"{i}", "")).Request);
        var first = fixture.Take<Propose>().ShouldHaveSingleItem();
        fixture.End(new(first.RequestId, WaitOutcome.Applied, 1, new(0, null, 1, default)));
        var waiting = fixture.Pending.WaitingCount;

        var before = GC.GetAllocatedBytesForCurrentThread();
        fixture.Router.RouteWaiting();

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(20 * waiting);
        (fixture.Take<Propose>().Count, fixture.Pending.WaitingCount).ShouldBe((1, waiting - 1));
    }

    [Theory, AllCombinations]
    public void A_put_fails_after_its_own_maximum_wait_unless_it_may_have_reached_a_leader(bool wasSent, bool isLeaderLost)
    {
        if (wasSent) _node.Elect(s_peer);
        var patient = new Call(RequestKind.Command, StringCommands.Put("a", ""));
        var impatient = new Call(RequestKind.Command, StringCommands.Put("b", ""), maxWait: TimeSpan.FromSeconds(2));
        _node.Router.Accept(patient.Request);
        _node.Router.Accept(impatient.Request);
        _node.Flush();
        impatient.Request.Batch.ShouldNotBeNull();
        if (isLeaderLost)
        {
            _node.Elect(MemberId.None);
            _node.Router.OnPeerLost(s_peer);
        }

        _node.Tick(TimeSpan.FromSeconds(1.9));
        _node.Tick();
        impatient.Outcome.ShouldBeNull();
        _node.Tick(TimeSpan.FromSeconds(0.1));
        _node.Tick();

        (patient.Outcome, impatient.Outcome).ShouldBe((null, wasSent ? null : (object)QuorumError.NoLeader));
    }

    [Theory, AllCombinations]
    public void A_removed_node_fails_its_waiting_requests_and_still_serves_serializable_reads(bool isRemoved, bool isRead)
    {
        _node.Elect(s_peer);
        _node.Publish(1);
        _node.Elect(MemberId.None);
        var call = Submit(isRead);
        SetOnlyMember(isRemoved ? s_peer : Self);
        _node.Tick();
        call.Outcome.ShouldBe(isRemoved ? (object)QuorumError.NotAMember : null);

        var read = new Call(RequestKind.Query, StringCommands.Get("key"));
        _node.Router.Accept(new(RequestKind.Query, Consistency.Serializable, read.Request.Payload, read.Request.Timeout, read));
        _node.Flush();
        read.Outcome.ShouldBe(Call.Read);
    }

    [Theory, AllCombinations]
    public void A_member_that_can_apply_nothing_more_ends_its_requests(bool isRead, [Values(0, 1, 2)] int firstProblem)
    {
        _node.Elect(s_peer);
        var call = Submit(isRead);
        SetOnlyMember(s_peer);
        _node.Node.StorageStatus.DiskSpace = Enum.GetValues<DiskSpace>().First(space => space != DiskSpace.Enough);
        ProblemKind[] problems = [ProblemKind.DiskFull, ProblemKind.Withdrawn, ProblemKind.CannotCatchUp];
        foreach (var problem in problems[firstProblem..].Concat(problems[..firstProblem]))
        {
            call.Outcome.ShouldBeNull();
            _node.Node.Problems.Set(new(problem, "The disk is full.", "Free it."));
            _node.Node.ServiceStatus.DrainNotice = _node.Node.Problems.Find(ProblemKind.Withdrawn);
            _node.Tick();
        }

        call.Outcome.ShouldBe(isRead ? QuorumError.NoLeader : QuorumError.OutcomeUnknown);
    }

    [Theory, AllCombinations]
    public void A_rejected_request_goes_to_a_new_leader_at_once_and_to_the_same_one_after_a_tick(bool isRead, bool hasNewLeader)
    {
        _node.Elect(Self);
        Call call = isRead
            ? new(RequestKind.Query, StringCommands.Get("key"))
            : new(RequestKind.Change, new DetachMembers([s_peer]).Encode());
        _node.Router.Accept(call.Request);
        _node.Flush();
        if (hasNewLeader) _node.Elect(s_peer, term: 2);
        if (isRead) _node.Refuse(call.Request.Id);
        else _node.Decide(new([], [new(call.Request.Id, MembershipRejection.NotLeader, "refused")], null));
        _node.Flush().Count.ShouldBe(hasNewLeader ? 1 : 0);
        _node.Tick();
        _node.Flush().Count.ShouldBe(hasNewLeader ? 0 : 1);
    }

    [Theory, AllCombinations]
    public void A_member_with_a_corrupt_state_serves_only_its_alarms(bool isCorrupt)
    {
        _node.Elect(Self);
        _node.Node.ServiceStatus.HasDivergedState = isCorrupt;
        var get = new Call(RequestKind.Query, StringCommands.Get("key"));
        var alarms = new Call(RequestKind.Query, Command.Encode(CommandKind.Alarm, new AlarmRequest()));
        _node.Router.Accept(get.Request);
        _node.Router.Accept(alarms.Request);
        var reads = _node.Take<Read>();
        reads.ForEach(read => _node.Confirm(read.RequestId, _node.Applied));
        get.Outcome.ShouldBe(isCorrupt ? QuorumError.NoLeader : Call.Read);
        alarms.Outcome.ShouldBe(Call.Read);
        if (!isCorrupt) (reads.Count, _node.Node.Metrics.LinearizableReads).ShouldBe((1, 2L), "reads share one confirmation");
    }

    [Fact]
    public void Large_responses_leave_one_per_tick_and_a_stop_frees_the_rest()
    {
        _node.Elect(Self);
        var result = new CommandResult(0, null, 1, GC.AllocateUninitializedArray<byte>(3 << 20));
        for (var id = 1; id <= 4; id++)
            _node.Router.Accept(s_peer, new(id, RequestKind.Command, StringCommands.Delete("key"), TimeSpan.FromDays(1)));
        foreach (var propose in _node.Take<Propose>()) _node.End(new(propose.RequestId, WaitOutcome.Applied, 1, result));
        _node.Flush().ShouldHaveSingleItem();
        _node.Tick();
        _node.Flush().ShouldHaveSingleItem();
        _node.Router.Stop(ShutdownReason.Stop);
        _node.Node.Memory.ReservedBytes.ShouldBe(0);
        _node.Node.Metrics.ProposalSeconds.Counts.Sum().ShouldBe(4);
    }

    [Theory]
    [InlineData(3, 10, 3.4, true)]
    [InlineData(3, 60, 1.1, true)]
    [InlineData(3, 2, 0.7, true)]
    [InlineData(2, 10, 3.4, false)]
    [InlineData(3, 10, 0.3, false)]
    [InlineData(3, 10, 8.0, false)]
    public void Only_a_regular_renewal_among_many_leases_may_wait_for_a_heartbeat(int leases, int ttl, double pauseSeconds, bool mayWait)
    {
        var node = new RouterFixture(FeatureLevel.Initial, TestReplica.Options with { Limits = new() { ManyLeases = 3 } });
        node.Elect(node.Node.View.Self);
        node.Flush();
        var grants = Enumerable.Range(1, leases).Select(id => new LeaseChange(LeaseChangeKind.Granted, id, ttl));
        node.Leases.Handle(new StateApplied(new(true, [.. grants]), []));
        node.Tick(TimeSpan.FromSeconds(pauseSeconds));
        foreach (var (renews, id) in new[] { (false, 1), (true, 0), (true, 1) })
        {
            var call = new Call(RequestKind.Lease, renews ? LeaseRequests.KeepAlive(id) : LeaseRequests.TimeToLive(id));
            node.Router.Accept(call.Request);
            var read = node.Take<Read>().ShouldHaveSingleItem();
            read.CanWait.ShouldBe(mayWait && renews && id > 0);
            node.Confirm(read.RequestId, node.Applied + 1);
            (call.Outcome is not null).ShouldBe(renews && id > 0, "only a renewal does not wait for earlier commands");
            node.Publish(node.Applied + 1);
            node.Flush();
        }

        (node.Node.Metrics.KeepAlives, node.Pending.Count).ShouldBe((2, 0));
    }

    [Theory, AllCombinations]
    public void A_forwarded_read_names_its_witness_and_fails_if_the_revisions_differ(bool canWitness, bool revisionsDiffer)
    {
        var follower = new RouterFixture(FeatureLevel.Current);
        _node.Elect(Self);
        _node.Node.Revisions.Record(index: 1, revision: 5);
        follower.Elect(s_peer, term: 3);
        follower.Node.ElectionStatus.Core = follower.Node.View.Core with { CanWitness = canWitness };
        follower.Node.Revisions.Record(index: 1, revisionsDiffer ? 6 : 5);
        follower.Router.Accept(new Call(RequestKind.Command, StringCommands.Put("key", "value")).Request);
        (follower.Take<Forward>() is [{ CompletesLocally: true, Term: 0 }]).ShouldBeTrue("a write names no witness");

        var call = new Call(RequestKind.Query, StringCommands.Get("key"));
        follower.Router.Accept(call.Request);
        _node.Router.Accept(s_peer, follower.Take<Forward>().Single());
        var read = _node.Take<Read>().Single();
        read.Witness.ShouldBe(canWitness ? new ReadWitness(s_peer, follower.Node.Storage.Incarnation, 3) : null);
        _node.Confirm(read.RequestId, index: 1);
        follower.Router.OnReply(s_peer, _node.Take<ForwardReply>().Single());
        call.Outcome.ShouldBe(revisionsDiffer ? QuorumError.NoLeader : Call.Read);
    }

    private void SetOnlyMember(MemberId member) => _node.Node.ElectionStatus.ApplyConfiguration(new(new([new Voter(member, 1)]), true, []));

    private Call Submit(bool isRead)
    {
        Call call = isRead
            ? new(RequestKind.Query, StringCommands.Get("key"), 1)
            : new(RequestKind.Command, StringCommands.Delete("key"), 1);
        _node.Router.Accept(call.Request);
        _node.Flush();
        return call;
    }
}
