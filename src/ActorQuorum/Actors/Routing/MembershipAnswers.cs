using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Requests;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// Completes pending membership change requests for <see cref="RequestRouter"/>. Depending on the Raft core's decision, a request succeeds,
/// is queued for a retry, or fails with the matching <see cref="QuorumError"/>.
/// </summary>
internal static class MembershipAnswers
{
    public static void Deliver(MembershipTurn turn, PendingRequests pending, long revision)
    {
        foreach (var done in turn.Done)
            if (pending.Find(done.RequestId) is { } request && pending.Remove(request))
                request.ReplyTo.Answer(new(0, null, revision, done.Membership.Encode()));
        foreach (var refused in turn.Refused)
        {
            if (pending.Find(refused.RequestId) is not { } request) continue;
            if (refused.Refusal == MembershipRefusal.NotLeader) pending.Requeue(request);
            else if (refused.Refusal == MembershipRefusal.NotReady) pending.Defer(request);
            else pending.Fail(request, ToError(refused.Refusal), refused.Text);
        }
    }

    private static QuorumError ToError(MembershipRefusal refusal) => refusal switch
    {
        MembershipRefusal.ChangeInProgress => QuorumError.ChangeInProgress,
        MembershipRefusal.AlreadyMember => QuorumError.AlreadyAMember,
        MembershipRefusal.NoSuchMember => QuorumError.NoSuchMember,
        MembershipRefusal.LearnerNotReady => QuorumError.LearnerBehind,
        MembershipRefusal.NotLearner => QuorumError.NotALearner,
        MembershipRefusal.LastVoter or MembershipRefusal.NoMajority => QuorumError.TooFewVoters,
        MembershipRefusal.TooMany => QuorumError.TooManyMembers,
        MembershipRefusal.Malformed => QuorumError.Refused,
        _ => QuorumError.OutcomeUnknown,
    };
}
