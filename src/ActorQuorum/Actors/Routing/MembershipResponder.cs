using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Requests;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// Completes pending membership change requests for <see cref="RequestRouter"/>. Depending on the Raft core's decision, a request succeeds,
/// is queued for a retry, or fails with the matching <see cref="QuorumError"/>.
/// </summary>
internal static class MembershipResponder
{
    public static void Deliver(MembershipTurn turn, PendingRequests pending, long revision)
    {
        foreach (var done in turn.Done)
            if (pending.Find(done.RequestId) is { } request && pending.Remove(request))
                request.ReplyTo.Respond(new(0, null, revision, done.Membership.Encode()));
        foreach (var rejected in turn.Rejected)
        {
            if (pending.Find(rejected.RequestId) is not { } request) continue;
            if (rejected.Refusal == MembershipRejection.NotLeader) pending.Requeue(request);
            else if (rejected.Refusal == MembershipRejection.NotReady) pending.Defer(request);
            else pending.Fail(request, ToError(rejected.Refusal), rejected.Text);
        }
    }

    private static QuorumError ToError(MembershipRejection rejection) => rejection switch
    {
        MembershipRejection.ChangeInProgress => QuorumError.ChangeInProgress,
        MembershipRejection.AlreadyMember => QuorumError.AlreadyAMember,
        MembershipRejection.NoSuchMember => QuorumError.NoSuchMember,
        MembershipRejection.LearnerNotReady => QuorumError.LearnerBehind,
        MembershipRejection.NotLearner => QuorumError.NotALearner,
        MembershipRejection.LastVoter or MembershipRejection.NoMajority => QuorumError.TooFewVoters,
        MembershipRejection.TooMany => QuorumError.TooManyMembers,
        MembershipRejection.Malformed => QuorumError.Refused,
        _ => QuorumError.OutcomeUnknown,
    };
}
