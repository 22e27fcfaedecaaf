using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>Ends attempts in each way that a leader can, and tells their calls what to expect.</summary>
internal sealed class AttemptEnds(Random random, RouterFixture fixture)
{
    private static readonly (MembershipRejection, QuorumError?)[] s_refusals =
    [
        (MembershipRejection.NotLeader, null), (MembershipRejection.NotReady, null), (MembershipRejection.TooMany,
            QuorumError.TooManyMembers),
        (MembershipRejection.LastVoter, QuorumError.TooFewVoters), (MembershipRejection.OutcomeUnknown, QuorumError.OutcomeUnknown),
    ];

    public void End(Attempt attempt)
    {
        attempt.Calls.ForEach(call => call.IsUnderWay = false);
        var kind = attempt.Calls[0].Request.Kind;
        if (kind == RequestKind.Command && random.OneIn(5)) RefuseInStore(attempt);
        else if (attempt.To != fixture.Node.View.Self) EndAtPeer(attempt);
        else if (kind == RequestKind.Change) EndChange(attempt.Id, attempt.Calls[0]);
        else if (random.OneIn(3)) RefuseInCore(attempt);
        else if (kind == RequestKind.Query) Confirm(attempt);
        else EndEntry(attempt);
    }

    /// <summary>Reports the end of an earlier attempt on this node, which must change nothing.</summary>
    public void SendLateNews(RoutedCall call)
    {
        var attempt = call.Latest!;
        if (!call.IsUnderWay || attempt.To != fixture.Node.View.Self)
        {
            if (random.OneIn(2)) fixture.End(new(attempt.Id, random.Pick(WaitOutcome.Replaced, WaitOutcome.Unknown), 1));
            else fixture.Refuse(attempt.Id, random.OneIn(2));
        }
        else if (random.OneIn(2))
        {
            fixture.End(new(attempt.Id, WaitOutcome.Applied, 1));
        }
    }

    /// <summary>Delivers the reply of a former leader. Only the success of a command in doubt may count.</summary>
    public void SendLateReply(RoutedCall call, MemberId peer)
    {
        var attempt = call.Latest!;
        if (call.IsUnderWay && attempt.To == peer) return;
        if (random.OneIn(3)) fixture.Router.OnReply(peer, new(attempt.Id, null, QuorumError.Refused, "late"));
        else if (random.OneIn(2)) fixture.Router.OnReply(peer, new(attempt.Id, Rejection.NoSuchLease.At(1), null, null));
        else if (call is { IsInDoubt: true, Due: null }) Reply(attempt, peer);
        else fixture.Router.OnReply(peer, new(attempt.Id, new(0, null, 7, default), null, null));
    }

    private void EndAtPeer(Attempt attempt)
    {
        if (attempt.AnswersItself && random.OneIn(4))
        {
            if (fixture.Node.View.IsDivergent) attempt.Calls.ForEach(call => call.OnAnswerLost());
            var result = fixture.Node.View.IsDivergent ? new(0, null, 7, default) : Succeed(attempt, fixture.Applied);
            fixture.Router.OnOwnWriteApplied(new(attempt.Number!.Value.Number, result));
        }
        else if (random.OneIn(3))
        {
            Reply(attempt, attempt.To);
        }
        else
        {
            var error = random.Pick(
                QuorumError.NoLeader, QuorumError.Stopped, QuorumError.OutcomeUnknown, QuorumError.NoSpace, QuorumError.Overloaded);

            // Some puts of a batch may fit.
            var isBatch = attempt.Calls is [{ IsQuery: false }, _, ..];
            var isFinal = error == QuorumError.Overloaded || (error == QuorumError.NoSpace && !isBatch);
            if (isFinal) attempt.Calls.ForEach(call => call.OnRefused(error));
            if (error == QuorumError.OutcomeUnknown) attempt.Calls.ForEach(call => call.OnAnswerLost());
            fixture.Router.OnReply(attempt.To, new(attempt.Id, null, error, "refused"));
        }
    }

    private void Reply(Attempt attempt, MemberId from)
    {
        var index = fixture.Applied + random.Next(3);
        var result = Succeed(attempt, index);
        fixture.Router.OnReply(from, attempt.Calls[0].IsQuery
            ? new ForwardReply(attempt.Id, null, null, null, index)
            : new(attempt.Id, result, null, null) { AppliedIndex = index });
    }

    private void Confirm(Attempt attempt)
    {
        var index = fixture.Applied + random.Next(3);
        if (attempt.Calls[0].IsFromPeer) attempt.Calls[0].Expected = Call.Read;
        else Succeed(attempt, index);
        fixture.Confirm(attempt.Id, index);
    }

    private void RefuseInStore(Attempt attempt)
    {
        var refusal = random.Pick(Rejection.SessionExpired, Rejection.SessionExpired, Rejection.ResponseLost, Rejection.NoSuchLease);
        foreach (var call in attempt.Calls)
        {
            if (refusal == Rejection.SessionExpired) call.OnSessionExpired();
            else call.Expected = refusal == Rejection.ResponseLost && attempt.Calls.Count > 1 ? QuorumError.OutcomeUnknown : refusal.Error;
        }

        if (attempt.To == fixture.Node.View.Self) fixture.End(new(attempt.Id, WaitOutcome.Applied, fixture.Applied, refusal.At(1)));
        else fixture.Router.OnReply(attempt.To, new(attempt.Id, refusal.At(1), null, null));
    }

    private void RefuseInCore(Attempt attempt)
    {
        var isOverloaded = random.OneIn(2);
        if (isOverloaded) attempt.Calls.ForEach(call => call.OnRefused(QuorumError.Overloaded));
        else attempt.Calls.ForEach(call => call.OnDropped());
        fixture.Refuse(attempt.Id, isOverloaded);
    }

    private void EndEntry(Attempt attempt)
    {
        var end = random.Pick(Enum.GetValues<WaitOutcome>());
        if (end == WaitOutcome.Replaced) attempt.Calls.ForEach(call => call.OnDropped());
        if (end == WaitOutcome.Unknown) attempt.Calls.ForEach(call => call.OnAnswerLost());
        fixture.End(new(attempt.Id, end, fixture.Applied, end == WaitOutcome.Applied ? Succeed(attempt, fixture.Applied) : null));
    }

    private void EndChange(long id, RoutedCall call)
    {
        if (random.OneIn(4))
        {
            call.Expected = fixture.Node.Store.Revision;
            fixture.Decide(new([new(id, new([new Voter(fixture.Node.View.Self, 1)]))], [], null));
            return;
        }

        var (refusal, error) = random.Pick(s_refusals);
        call.Expected = error;
        if (refusal == MembershipRejection.NotLeader) call.OnDropped();
        fixture.Decide(new([], [new(id, refusal, "refused")], null));
    }

    private CommandResult Succeed(Attempt attempt, long index)
    {
        long revision = random.Next(100, 100_000);
        foreach (var call in attempt.Calls)
        {
            call.IsUnderWay = false;
            call.Due = (index, call.IsQuery ? Call.Read : ++revision);
        }

        return new(0, null, revision, new byte[attempt.Calls.Count == 1 ? random.Pick(0, 20_000) : 0]);
    }
}
