using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft;

// Promotes new members from learners to voters once they have caught up (Raft §6, dissertation §4.2.1). The configuration records each
// pending promotion and its timeout, which restarts when the leader changes. A pending promotion does not block other changes, so a new
// member that never starts is harmless.
internal sealed partial class RaftCore
{
    /// <summary>
    /// Members that were added together are normally promoted together. If their promotion never times out, a member that has caught up is
    /// promoted alone after this time, so that an absent member cannot block it forever.
    /// </summary>
    private static readonly TimeSpan s_groupPromotionTimeout = TimeSpan.FromMinutes(10);

    /// <summary>
    /// When this leader began waiting for each group of members. The key is their session: the index of the entry that added them.
    /// </summary>
    private readonly SortedDictionary<long, TimeSpan> _waitingSince = [];

    /// <summary>
    /// Promotes members that were added together once all of them have caught up. Cancels the promotion when its timeout expires.
    /// </summary>
    private void AdvancePromotions()
    {
        foreach (var member in Membership.Members)
        {
            if (!member.IsPending) continue;
            if (!_waitingSince.TryGetValue(member.Session, out var since)) _waitingSince[member.Session] = since = _now;
            var isForever = member.Timeout >= AttachMembers.Forever;
            if (TryPromote(member, isAlone: isForever && _now - since >= s_groupPromotionTimeout)) return;
            if (isForever || _now - since < member.Timeout) continue;
            CancelPromotion(member.Session);
            return;
        }
    }

    /// <summary>
    /// Starts promoting a member, together with those added with it unless <paramref name="isAlone"/>. Returns false if they are not ready.
    /// </summary>
    private bool TryPromote(ClusterMember pending, bool isAlone)
    {
        var latest = Membership;
        foreach (var member in latest.Members)
            if (IsIncluded(member) && !IsCaughtUp(member.Id))
                return false;
        var joint = MembershipPlan.Joint(latest, member => member.IsVoter || IsIncluded(member));
        if (!HasHealthyMajority(joint)) return false;
        AppendConfiguration(joint);
        return true;

        bool IsIncluded(ClusterMember member) => isAlone ? member.Id == pending.Id : member.IsPending && member.Session == pending.Session;
    }

    /// <summary>Leaves the members of a group as learners. A zero timeout means that no promotion is pending.</summary>
    private void CancelPromotion(long session) =>
        AppendConfiguration(Membership.Select(
            member => member.Session == session ? member with { Timeout = TimeSpan.Zero } : member));

    /// <summary>
    /// Whether a learner can become a voter without delaying commits: it is reachable, is eligible to vote, and keeps up with the log.
    /// </summary>
    private bool IsCaughtUp(MemberId id) =>
        FindCounted(id) is { } follower && IsReachable(follower)
        && follower.HasCaughtUp(_log.LastIndex, _now, _options.ElectionTimeout);

    /// <summary>Returns a rejection for the first learner that has not caught up, or null if all have.</summary>
    private MembershipPlan? RejectIfLagging(ImmutableArray<MemberId> learners)
    {
        foreach (var id in learners)
        {
            if (IsCaughtUp(id)) continue;
            var state = FindProgress(id) is not { Incarnation: > 0 } follower ? "has never responded"
                : !IsReachable(follower) ? "does not respond"
                : $"has only {follower.MatchIndex} of {_log.LastIndex} log entries";
            return new(null, MembershipRejection.LearnerNotReady, $"the learner {id} cannot become a voter yet: it {state}");
        }

        return null;
    }
}
