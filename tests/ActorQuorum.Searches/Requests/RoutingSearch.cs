using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>Each request is answered once, as soon as its fate is known, and truthfully. It is sent again only if that is safe.</summary>
internal sealed class RoutingSearch
{
    private readonly Random _random;
    private readonly RouterRig _rig;
    private readonly AttemptEnds _ends;
    private readonly List<RoutedCall> _calls = [];
    private readonly Dictionary<long, RoutedCall> _fromPeer = [];
    private readonly bool _hasLinkFaults;

    private RoutingSearch(Random random)
    {
        _random = random;
        _rig = new(random.Pick(FeatureLevel.Initial, FeatureLevel.WriteSessions, FeatureLevel.Current, FeatureLevel.Current));
        _ends = new(random, _rig);
        _hasLinkFaults = random.OneIn(2);
    }

    [SearchKind("routing", seeds: 24)]
    public static void Run(ulong seed)
    {
        var search = new RoutingSearch(new((int)seed));
        for (var step = 0; step < 4000; step++)
        {
            search.Step();
            search.Check();
        }

        search.Stop();
    }

    private void Step()
    {
        var call = _calls.Count > 0 ? _random.Pick(_calls) : null;
        var peer = new MemberId((ulong)_random.Next(2, 4));
        switch (_random.Next(24))
        {
            case < 4: Submit(); break;
            case < 11 when call is { IsUnderWay: true }: _ends.End(call.Latest!); break;
            case 11 when call?.Latest is not null: _ends.SendLateNews(call); break;
            case 12 when call?.Latest is not null: _ends.SendLateReply(call, peer); break;
            case 13: Elect(_random.Pick(MemberId.None, _rig.Node.Self, _rig.Node.Self, peer, peer)); break;
            case 14:
                foreach (var lost in UnderWay(attempt => attempt.To == peer)) lost.OnLeaderLost(_rig.Node.Self);
                _rig.Router.OnPeerLost(peer);
                break;
            case 15 when _random.OneIn(3):
                foreach (var skipped in UnderWay(attempt => attempt.AnswersItself)) skipped.OnAnswerLost();
                _rig.Router.OnEntriesSkipped();
                break;
            case 16 when call is { IsFromPeer: false, SharedId: null }:
                call.IsCancelled = true;
                _rig.Pending.Cancel(call.Request);
                if (call is { IsUnderWay: true, Latest.Calls.Count: 1 }) _ends.End(call.Latest);
                break;
            case 17: ChangeConditions(); break;
            case 18 or 19: _rig.Publish(_rig.Applied + 1); break;
            case 20 when _random.OneIn(10): GiveUpApplying(); break;
            case > 20: PassTime(); break;
        }
    }

    private List<RoutedCall> UnderWay(Predicate<Attempt> matches) => _calls.FindAll(call => call.IsUnderWay && matches(call.Latest!));

    private void Submit()
    {
        var isFromPeer = !_hasLinkFaults && _random.OneIn(3);
        var (shape, seconds) = (_random.Next(7), _random.Next(1, 4));
        var calls = Enumerable.Range(0, _random.Pick(1, 1, 2, 3)).Select(_ => Draw(shape, seconds, isFromPeer)).ToList();
        var earlier = _rig.Pending.All();
        foreach (var call in calls)
        {
            _calls.Add(call);
            if (isFromPeer) _fromPeer.Add(_fromPeer.Count + 1, call);
            if (isFromPeer) _rig.Router.Accept(new(2), new(_fromPeer.Count, call.Request.Kind, call.Request.Payload, call.Request.Timeout));
            else _rig.Router.Accept(call.Request);
        }

        _rig.Router.Flush();
        var shared = _rig.Pending.All().Except(earlier).FirstOrDefault(request => request.ReplyTo is SharedReply);
        calls.ForEach(call => call.SharedId = shared?.Id);
    }

    private RoutedCall Draw(int shape, int seconds, bool isFromPeer)
    {
        var kind = shape switch { 0 => RequestKind.Query, 1 => RequestKind.Change, _ => RequestKind.Command };
        var payload = shape switch
        {
            0 => StoredText.Get("key"),
            1 => new DetachMembers([new(2)]).Encode(),
            2 => ProcessFields.Encode("count", default),
            3 => WriteEnvelope.AddNumber(StoredText.Delete("key").Span, new(5, _random.Next(100), 0, _rig.Applied)),
            _ => StoredText.Put("key", new('v', _random.OneIn(8) ? 20_000 : 1)),
        };
        var hasNumber = WriteEnvelope.Open(payload, out _).Number is not null || _rig.Node.Store.Level >= FeatureLevel.WriteSessions;
        return new(kind, payload, seconds)
        {
            IsFromPeer = isFromPeer,
            IsOfProcessor = kind == RequestKind.Command && ProcessFields.Is(payload.Span),
            IsSafeToRepeat = kind == RequestKind.Query || (kind == RequestKind.Command && hasNumber && !isFromPeer),
            Deadline = _rig.Now + TimeSpan.FromSeconds(seconds),
        };
    }

    private void Elect(MemberId leader)
    {
        if (leader == _rig.Leader) return;
        foreach (var call in UnderWay(attempt => !leader.IsNone && attempt.To != leader))
            if (call.IsQuery ? call.Latest!.To != _rig.Node.Self : call.IsSafeToRepeat)
                call.OnLeaderLost(_rig.Node.Self);
        _rig.Elect(leader);
        CheckNoneWaitsNeedlessly();
    }

    private void ChangeConditions()
    {
        _rig.Hold = _random.OneIn(4) ? new(QuorumError.UpgradeNeeded, "held", CanWait: _random.OneIn(2)) : null;
        _rig.Node.View.IsStateWrong = _random.OneIn(5);
        _rig.Peers.IsUp = !(_hasLinkFaults && _random.OneIn(6));
        _rig.Peers.IsFull = _hasLinkFaults && _random.OneIn(6);
    }

    private void GiveUpApplying()
    {
        foreach (var call in _calls.Where(call => !call.IsWaiting && call.Request.Kind != RequestKind.Change))
            call.Expected = call.IsQuery ? QuorumError.NoLeader : QuorumError.OutcomeUnknown;
        _rig.Pending.FailUnapplied("the disk is full");
    }

    private void PassTime()
    {
        _rig.Tick();
        CheckNoneWaitsNeedlessly();
        _rig.Tick(TimeSpan.FromMilliseconds(_random.Pick(50, 100, 500)));
        foreach (var call in _calls.Where(call => call.Deadline <= _rig.Now))
        {
            if (!call.IsWaiting) call.ExpectError(call.IsQuery ? QuorumError.TimedOut : QuorumError.OutcomeUnknown);
            else call.ExpectError(_rig.Leader.IsNone ? QuorumError.NoLeader : _rig.Hold?.Error ?? QuorumError.LeaderUnreachable);
        }
    }

    private void Stop()
    {
        for (var count = 0; count < 5; count++) Submit();
        Check();
        var reason = _random.Pick(ShutdownReason.Stop, ShutdownReason.Solo);
        foreach (var call in _calls) call.ExpectError(call.IsWaiting || call.IsQuery ? reason.Error : QuorumError.OutcomeUnknown);
        _rig.Router.Stop(reason);

        // The connections may close before the turn ends.
        _rig.Peers.IsUp = false;
        Check();
    }

    private QuorumError? FindRefusal(RoutedCall call) => _rig.Hold switch
    {
        { CanWait: false } hold when !call.IsInDoubt => hold.Error,
        null when call.IsFromPeer && !_rig.IsLeading => QuorumError.NoLeader,
        _ => null,
    };

    private void CheckNoneWaitsNeedlessly()
    {
        Check();
        if (_rig.Leader.IsNone) return;
        var isWayFree = _rig.Hold is null && (_rig.IsLeading || _rig.Peers is { IsUp: true, IsFull: false });
        Assert.DoesNotContain(_calls, call => call.IsWaiting && (isWayFree || FindRefusal(call) is not null));
    }

    private void Check()
    {
        foreach (var (to, message) in _rig.Flush())
        {
            switch (message)
            {
                case ForwardReply reply: _fromPeer[reply.RequestId].Receive(reply); break;
                case Forward forward: OnSent(to, forward.RequestId, forward.Kind, forward.Payload, forward.AnswersItself); break;
                case Propose propose: OnSent(to, propose.RequestId, RequestKind.Command, propose.Payload); break;
                case Read read: OnSent(to, read.RequestId, RequestKind.Query); break;
                case ChangeMembers change: OnSent(to, change.RequestId, RequestKind.Change); break;
            }
        }

        foreach (var call in _calls.Where(call => !call.IsCancelled))
        {
            if (call.Due is { } due && due.Index <= _rig.Applied)
                call.Expected = call.IsQuery && _rig.Node.IsDivergent ? QuorumError.NoLeader : due.Outcome;
            if (call.IsWaiting && call.Outcome is not null) call.Expected = FindRefusal(call);
            Assert.Equal(call.Expected, call.Outcome);
        }

        _calls.RemoveAll(call => !call.IsOpen);
        Assert.InRange(_rig.Pending.Count, 0, _calls.Count);
        Assert.InRange(_rig.Pending.WaitingCount, 0, _calls.Count(call => call.IsWaiting));
        if (_calls.Count == 0) Assert.Equal((0, 0L), (_rig.Pending.CommandCount, _rig.Node.Memory.TakenBytes));
    }

    private void OnSent(MemberId to, long id, RequestKind kind, ReadOnlyMemory<byte> payload = default, bool answersItself = false)
    {
        Assert.Equal(_rig.Leader, to);
        Assert.Null(_rig.Hold);
        var request = _rig.Pending.Find(id).ShouldNotBeNull();
        var calls = request.ReplyTo is BatchReply batch
            ? [.. batch.Puts.ToArray().Select(put => (RoutedCall)put.ReplyTo)]
            : _calls.FindAll(call => call.SharedId == id || call.Request.Payload.Equals(request.Payload));
        var number = kind == RequestKind.Command ? WriteEnvelope.Open(payload, out _).Number : null;
        var attempt = new Attempt(id, to, calls, number, answersItself);
        Assert.Contains(calls, call => call.IsOpen);
        foreach (var call in calls.Where(call => !call.IsCancelled))
        {
            Assert.True(call.IsWaiting, "a request was sent twice");
            Assert.Equal(call.Request.Kind, kind);
            if (call.IsFromPeer) Assert.True(_rig.IsLeading && number is not { IsFromNode: true });
            else if (kind == RequestKind.Command) Assert.Equal(call.IsSafeToRepeat, number is not null);
            if (call.IsInDoubt) Assert.Equal(call.Latest!.Number, number);
            if (call.ExpiredNumber is not null) Assert.NotEqual(call.ExpiredNumber, number);
            if (answersItself) Assert.True(number is { IsFromNode: true } && !call.IsInDoubt && !call.IsOfProcessor);
            (call.Latest, call.IsUnderWay) = (attempt, true);
        }

        if (number is { IsFromNode: true } own)
            Assert.Empty(UnderWay(other => other.Number is { IsFromNode: true } open && open.Number < own.Floor));
    }
}
