using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// Leaders change, replies are lost or late, and callers cancel. Each request must get one true response as soon as its outcome is known,
/// and may be resent only when that is safe.
/// </summary>
internal sealed class RequestRouting
{
    private readonly Random _random;
    private readonly RouterFixture _fixture;
    private readonly AttemptEnds _ends;
    private readonly List<RoutedCall> _calls = [];
    private readonly Dictionary<long, RoutedCall> _fromPeer = [];
    private readonly bool _hasLinkFaults;

    private RequestRouting(Random random)
    {
        _random = random;
        _fixture = new(FeatureLevel.Current);
        _ends = new(random, _fixture);
        _hasLinkFaults = random.OneIn(2);
    }

    [PropertyTest("request-routing", seeds: 24)]
    public static void Each_request_gets_one_true_response_and_is_resent_only_when_safe(ulong seed)
    {
        var test = new RequestRouting(new((int)seed));
        for (var step = 0; step < 4000; step++)
        {
            test.Step();
            test.CheckCalls();
        }

        test.Stop();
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
            case 13: Elect(_random.Pick(MemberId.None, _fixture.Node.View.Self, _fixture.Node.View.Self, peer, peer)); break;
            case 14:
                foreach (var lost in UnderWay(attempt => attempt.To == peer)) lost.OnLeaderLost(_fixture.Node.View.Self);
                _fixture.Router.OnPeerLost(peer);
                break;
            case 15 when _random.OneIn(3):
                foreach (var skipped in UnderWay(attempt => attempt.AnswersItself)) skipped.OnAnswerLost();
                _fixture.Router.OnEntriesSkipped();
                break;
            case 16 when call is { IsFromPeer: false, SharedId: null }:
                call.IsCancelled = true;
                _fixture.Pending.Cancel(call.Request);
                if (call is { IsUnderWay: true, Latest.Calls.Count: 1 }) _ends.End(call.Latest);
                break;
            case 17: ChangeConditions(); break;
            case 18 or 19: _fixture.Publish(_fixture.Applied + 1); break;
            case 20 when _random.OneIn(10): GiveUpApplying(); break;
            case > 20: PassTime(); break;
        }
    }

    private List<RoutedCall> UnderWay(Predicate<Attempt> matches) => _calls.FindAll(call => call.IsUnderWay && matches(call.Latest!));

    private void Submit()
    {
        var isFromPeer = !_hasLinkFaults && _random.OneIn(3);
        var (shape, seconds) = (_random.Next(7), _random.Next(1, 4));
        var calls = Enumerable.Range(0, _random.Pick(1, 1, 2, 3)).Select(_ => Pick(shape, seconds, isFromPeer)).ToList();
        var earlier = _fixture.Pending.All();
        foreach (var call in calls)
        {
            _calls.Add(call);
            if (isFromPeer) _fromPeer.Add(_fromPeer.Count + 1, call);
            var request = call.Request;
            if (isFromPeer) _fixture.Router.Accept(new(2), new(_fromPeer.Count, request.Kind, request.Payload, request.Timeout));
            else _fixture.Router.Accept(request);
        }

        _fixture.Router.Flush();
        var shared = _fixture.Pending.All().Except(earlier).FirstOrDefault(request => request.ReplyTo is SharedReply);
        calls.ForEach(call => call.SharedId = shared?.Id);
    }

    private RoutedCall Pick(int shape, int seconds, bool isFromPeer)
    {
        var kind = shape switch { 0 => RequestKind.Query, 1 => RequestKind.Change, _ => RequestKind.Command };
        var payload = shape switch
        {
            0 => StringCommands.Get("key"),
            1 => new DetachMembers([new(2)]).Encode(),
            2 => ProcessFields.Encode("count", default),
            3 => WriteEnvelope.AddNumber(StringCommands.Delete("key").Span, new(5, _random.Next(100), 0, _fixture.Applied)),
            _ => StringCommands.Put("key", new('v', _random.OneIn(8) ? 20_000 : 1)),
        };
        return new(kind, payload, seconds)
        {
            IsFromPeer = isFromPeer,
            IsOfProcessor = kind == RequestKind.Command && ProcessFields.Is(payload.Span),
            IsSafeToRepeat = kind == RequestKind.Query || (kind == RequestKind.Command && !isFromPeer),
            Deadline = _fixture.Now + TimeSpan.FromSeconds(seconds),
        };
    }

    private void Elect(MemberId leader)
    {
        if (leader == _fixture.Leader) return;
        foreach (var call in UnderWay(attempt => !leader.IsNone && attempt.To != leader))
            if (call.IsQuery ? call.Latest!.To != _fixture.Node.View.Self : call.IsSafeToRepeat)
                call.OnLeaderLost(_fixture.Node.View.Self);
        _fixture.Elect(leader);
        CheckNoneWaitsNeedlessly();
    }

    private void ChangeConditions()
    {
        _fixture.Hold = _random.OneIn(4) ? new(QuorumError.UpgradeNeeded, "held", CanWait: _random.OneIn(2)) : null;
        _fixture.Node.ServiceStatus.HasDivergedState = _random.OneIn(5);
        _fixture.Peers.IsUp = !(_hasLinkFaults && _random.OneIn(6));
        _fixture.Peers.IsFull = _hasLinkFaults && _random.OneIn(6);
    }

    private void GiveUpApplying()
    {
        foreach (var call in _calls.Where(call => !call.IsWaiting && call.Request.Kind != RequestKind.Change))
            call.Expected = call.IsQuery ? QuorumError.NoLeader : QuorumError.OutcomeUnknown;
        _fixture.Pending.FailUnapplied("the disk is full");
    }

    private void PassTime()
    {
        _fixture.Tick();
        CheckNoneWaitsNeedlessly();
        _fixture.Tick(TimeSpan.FromMilliseconds(_random.Pick(50, 100, 500)));
        foreach (var call in _calls.Where(call => call.Deadline <= _fixture.Now))
        {
            if (!call.IsWaiting) call.ExpectError(call.IsQuery ? QuorumError.TimedOut : QuorumError.OutcomeUnknown);
            else call.ExpectError(_fixture.Leader.IsNone ? QuorumError.NoLeader : _fixture.Hold?.Error ?? QuorumError.LeaderUnreachable);
        }
    }

    private void Stop()
    {
        for (var count = 0; count < 5; count++) Submit();
        CheckCalls();
        var reason = _random.Pick(ShutdownReason.Stop, ShutdownReason.Solo);
        foreach (var call in _calls) call.ExpectError(call.IsWaiting || call.IsQuery ? reason.Error : QuorumError.OutcomeUnknown);
        _fixture.Router.Stop(reason);

        // The connections may close before the turn ends.
        _fixture.Peers.IsUp = false;
        CheckCalls();
    }

    private QuorumError? FindRefusal(RoutedCall call) => _fixture.Hold switch
    {
        { CanWait: false } hold when !call.IsInDoubt => hold.Error,
        null when call.IsFromPeer && !_fixture.IsLeading => QuorumError.NoLeader,
        _ => null,
    };

    private void CheckNoneWaitsNeedlessly()
    {
        CheckCalls();
        if (_fixture.Leader.IsNone) return;
        var isWayFree = _fixture.Hold is null && (_fixture.IsLeading || _fixture.Peers is { IsUp: true, IsFull: false });
        Assert.DoesNotContain(_calls, call => call.IsWaiting && (isWayFree || FindRefusal(call) is not null));
    }

    private void CheckCalls()
    {
        foreach (var (to, message) in _fixture.Flush())
        {
            switch (message)
            {
                case ForwardReply reply: _fromPeer[reply.RequestId].Receive(reply); break;
                case Forward forward: OnSent(to, forward.RequestId, forward.Kind, forward.Payload, forward.CompletesLocally); break;
                case Propose propose: OnSent(to, propose.RequestId, RequestKind.Command, propose.Payload); break;
                case Read read: OnSent(to, read.RequestId, RequestKind.Query); break;
                case ChangeMembers change: OnSent(to, change.RequestId, RequestKind.Change); break;
            }
        }

        foreach (var call in _calls.Where(call => !call.IsCancelled))
        {
            if (call.Due is { } due && due.Index <= _fixture.Applied)
                call.Expected = call.IsQuery && _fixture.Node.View.IsDivergent ? QuorumError.NoLeader : due.Outcome;
            if (call.IsWaiting && call.Outcome is not null) call.Expected = FindRefusal(call);
            Check.Equal(call.Expected, call.Outcome, call);
        }

        _calls.RemoveAll(call => !call.IsOpen);
        Check.InRange(_fixture.Pending.Count, 0, _calls.Count);
        Check.InRange(_fixture.Pending.WaitingCount, 0, _calls.Count(call => call.IsWaiting));
        if (_calls.Count == 0) Check.Equal((0, 0L), (_fixture.Pending.CommandCount, _fixture.Node.Memory.ReservedBytes));
    }

    private void OnSent(MemberId to, long id, RequestKind kind, ReadOnlyMemory<byte> payload = default, bool answersItself = false)
    {
        Check.Equal(_fixture.Leader, to);
        _fixture.Hold.ShouldBeNull();
        var request = _fixture.Pending.Find(id).ShouldNotBeNull();
        var calls = request.ReplyTo is BatchReply batch
            ? [.. batch.Puts.ToArray().Select(put => (RoutedCall)put.ReplyTo)]
            : _calls.FindAll(call => call.SharedId == id || call.Request.Payload.Equals(request.Payload));
        var number = kind == RequestKind.Command ? WriteEnvelope.Open(payload, out _).Number : null;
        var attempt = new Attempt(id, to, calls, number, answersItself);
        Assert.Contains(calls, call => call.IsOpen);
        foreach (var call in calls.Where(call => !call.IsCancelled))
        {
            Check.That(call.IsWaiting, "a request was sent twice", call);
            Check.Equal(call.Request.Kind, kind, call);
            if (call.IsFromPeer) Check.That(_fixture.IsLeading && number is not { IsFromNode: true }, call);
            else if (kind == RequestKind.Command) Check.Equal(call.IsSafeToRepeat, number is not null, call);
            if (call.IsInDoubt) Check.Equal(call.Latest!.Number, number, call);
            if (call.ExpiredNumber is not null) Assert.NotEqual(call.ExpiredNumber, number);
            if (answersItself) Check.That(number is { IsFromNode: true } && !call.IsInDoubt && !call.IsOfProcessor, call);
            (call.Latest, call.IsUnderWay) = (attempt, true);
        }

        if (number is { IsFromNode: true } own)
            UnderWay(other => other.Number is { IsFromNode: true } open && open.Number < own.Floor).ShouldBeEmpty();
    }
}
