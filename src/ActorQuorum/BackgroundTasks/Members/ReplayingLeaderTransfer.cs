using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Makes a new leader transfer its leadership while it is still applying the entries of earlier terms, if a follower has already applied
/// them. Raft elects a member by its log alone, so one that has just restarted can win and then serve nothing until its replay has ended.
/// </summary>
/// <remarks>The successor has no such backlog, so the leadership cannot move in a circle when all members are replaying.</remarks>
internal sealed class ReplayingLeaderTransfer(
    BackgroundTaskContext context, ElectionOptions electionOptions, MemberHealthView health) : IBackgroundTask
{
    /// <summary>The election timeouts before each attempt. A shorter replay costs the clients less than another election.</summary>
    private const int TimeoutsPerAttempt = 3;

    /// <summary>The term in which this node leads, and the end of its log when it was elected.</summary>
    private (long Term, long LastIndex) _elected;
    private TimeSpan _nextAttemptAt;

    public void Tick()
    {
        if (!context.IsLeading || context.IsCaughtUp) return;
        var isNewTerm = _elected.Term != context.Core.Term;
        if (isNewTerm) _elected = (context.Core.Term, context.Core.LastIndex);
        else if (context.Now < _nextAttemptAt) return;
        _nextAttemptAt = context.Now + (TimeoutsPerAttempt * electionOptions.Timeout);
        if (!isNewTerm) context.Tell(new PollMemberStatus(TransferToMemberWithoutBacklog));
    }

    private void TransferToMemberWithoutBacklog(ClusterStatusPoll poll)
    {
        if (!context.IsLeading || context.IsCaughtUp || context.Core.Term != _elected.Term) return;
        var successor = poll.Members.FirstOrDefault(polled => polled.Summary?.AppliedIndex >= _elected.LastIndex
            && polled.Member is { IsLearner: false, Id: var id } && id != context.Self && health.IsHealthy(id));
        if (successor is not null) context.Tell(new HandOver(successor.Member.Id));
    }
}
