using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>A node in trouble ends the requests that it cannot serve, names the cause, and counts them. It serves all others.</summary>
internal sealed class NodeTroubleSearch(Random random)
{
    private static readonly MemberId s_peer = new(2);

    private readonly List<QuorumError> _errors = [];
    private readonly RouterRig _rig = new(FeatureLevel.Current, memory: new(1L << 30, new(long.MaxValue / 2)));

    [SearchKind("nodetroubles", seeds: 2)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var starting = new NodeTroubleSearch(random);
        for (var round = 0; round < 200; round++) starting.Start();
        for (var round = 0; round < 20; round++)
        {
            var search = new NodeTroubleSearch(random);
            random.Pick<Action>(
                search.Detach, search.FillDisk, search.RefuseInCore, search.RefuseInCore, search.Diverge, search.StopWithAnswers)();
        }
    }

    private static Membership CreateMembers(MemberId only) => new([new Voter(only, 1)]);

    private Call Submit()
    {
        Call call = random.OneIn(2)
            ? new(RequestKind.Query, StoredText.Get("key"), 1)
            : new(RequestKind.Command, StoredText.Delete("key"), 1);
        _rig.Router.Accept(call.Request);
        _rig.Flush();
        return call;
    }

    /// <summary>A timeout blames a start only if this node or its leader is starting, and nothing else held the request.</summary>
    private void Start()
    {
        const string Progress = "It reads its log.";
        var member = new MemberId((ulong)random.Next(1, 4));
        var kind = random.OneIn(4) ? ProblemKind.IndexBacklog : ProblemKind.Starting;
        _rig.Node.View.Problems.SetReported(member, [new(member, kind.ToName(), Progress, "Wait.")]);
        _rig.Elect(random.Pick(MemberId.None, _rig.Node.Self, s_peer, s_peer));
        _rig.Hold = random.OneIn(2) ? null : new(QuorumError.Overloaded, random.Pick(null, "held"), CanWait: true);
        var call = Submit();
        _rig.Tick(TimeSpan.FromSeconds(1));

        var isInvolved = !_rig.Leader.IsNone && (member == _rig.Node.Self || member == _rig.Leader);
        var error = Assert.IsType<QuorumError>(call.Outcome);
        Assert.Equal(isInvolved && kind == ProblemKind.Starting && _rig.Hold?.Reason is null, call.Mentions(Progress));
        Assert.Equal(error == QuorumError.OutcomeUnknown, call.Mentions("may or may not"));
        Assert.Equal(_rig.Leader == s_peer && _rig.Hold is { Reason: null }, error == QuorumError.LeaderUnreachable);
        _errors.Add(error);
        Assert.Equal(_errors.Count(next => next == error), _rig.Node.Tally.GetFailureCount(error));
        _rig.Node.View.Problems.SetReported(member, []);
    }

    /// <summary>A removed node fails its waiting requests at once. It still serves serializable reads.</summary>
    private void Detach()
    {
        var isRemoved = random.OneIn(2);
        _rig.Elect(MemberId.None);
        var call = Submit();
        _rig.Node.View.ApplyConfiguration(new(CreateMembers(isRemoved ? s_peer : _rig.Node.Self), true, []));
        _rig.Tick();
        Assert.Equal(isRemoved ? (object)QuorumError.NotAMember : null, call.Outcome);

        var read = new Call(RequestKind.Query, StoredText.Get("key"));
        _rig.Router.Accept(new(RequestKind.Query, Consistency.Serializable, read.Request.Payload, read.Request.Timeout, read));
        _rig.Flush();
        Assert.Equal(Call.Read, read.Outcome);
    }

    /// <summary>The callers of a member that can apply nothing more are sent to another one.</summary>
    private void FillDisk()
    {
        _rig.Elect(s_peer);
        var call = Submit();
        var view = _rig.Node.View;
        view.ApplyConfiguration(new(CreateMembers(s_peer), true, []));
        view.DiskSpace = Enum.GetValues<DiskSpace>().First(space => space != DiskSpace.Enough);
        ProblemKind[] kinds = [ProblemKind.DiskFull, ProblemKind.Withdrawn, ProblemKind.CannotCatchUp];
        random.Shuffle(kinds);
        foreach (var kind in kinds)
        {
            Assert.Null(call.Outcome);
            view.Problems.Set(new(kind, "The disk is full.", "Free it."));
            _rig.Tick();
        }

        Assert.Equal(call.Request.IsQuery ? QuorumError.NoLeader : QuorumError.OutcomeUnknown, call.Outcome);
    }

    /// <summary>A refused request goes to another leader at once. The same core gets it only after a tick.</summary>
    private void RefuseInCore()
    {
        _rig.Elect(_rig.Node.Self);
        var isRead = random.OneIn(2);
        Call call = isRead ? new(RequestKind.Query, StoredText.Get("key")) : new(RequestKind.Change, new DetachMembers([s_peer]).Encode());
        _rig.Router.Accept(call.Request);
        _rig.Flush();
        if (random.OneIn(2)) _rig.Elect(s_peer, term: 2);
        if (isRead) _rig.Refuse(call.Request.Id);
        else _rig.Decide(new([], [new(call.Request.Id, MembershipRefusal.NotLeader, "refused")], null));
        Assert.Equal(_rig.IsLeading ? 0 : 1, _rig.Flush().Count);
        _rig.Tick();
        Assert.Equal(_rig.IsLeading ? 1 : 0, _rig.Flush().Count);
    }

    /// <summary>Reads share one confirmation. A member with a wrong state answers only the question for its alarms.</summary>
    private void Diverge()
    {
        _rig.Elect(_rig.Node.Self);
        var isWrong = random.OneIn(2);
        _rig.Node.View.IsStateWrong = isWrong;
        var get = new Call(RequestKind.Query, StoredText.Get("key"));
        var alarms = new Call(RequestKind.Query, Command.Encode(CommandKind.Alarm, new AlarmRequest()));
        _rig.Router.Accept(get.Request);
        _rig.Router.Accept(alarms.Request);
        var reads = _rig.Flush().Select(sent => sent.Message).OfType<Read>().ToList();
        reads.ForEach(read => _rig.Confirm(read.RequestId, _rig.Applied));
        Assert.Equal(isWrong ? QuorumError.NoLeader : Call.Read, get.Outcome);
        Assert.Equal(Call.Read, alarms.Outcome);
        if (!isWrong) Assert.Equal((1, 2L), (reads.Count, _rig.Node.Tally.LinearizableReads));
    }

    /// <summary>Large answers leave one in each tick. A stop returns the memory of the rest.</summary>
    private void StopWithAnswers()
    {
        _rig.Elect(_rig.Node.Self);
        var count = random.Next(2, 5);
        var result = new CommandResult(0, null, 1, GC.AllocateUninitializedArray<byte>(3 << 20));
        for (var id = 1; id <= count; id++)
            _rig.Router.Accept(s_peer, new(id, RequestKind.Command, StoredText.Delete("key"), TimeSpan.FromDays(1)));
        foreach (var (_, propose) in _rig.Flush()) _rig.End(new(((Propose)propose).RequestId, WaitEnd.Applied, 1, result));
        Assert.Single(_rig.Flush());
        _rig.Tick();
        Assert.Single(_rig.Flush());
        _rig.Router.Stop(ShutdownReason.Stop);
        Assert.Equal(0, _rig.Node.Memory.TakenBytes);
        Assert.Equal(count, _rig.Node.Tally.ProposalSeconds.Counts.Sum());
    }
}
