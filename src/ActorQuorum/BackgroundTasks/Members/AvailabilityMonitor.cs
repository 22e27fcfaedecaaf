using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// A background task that reports problems with the cluster's availability to the operator: no leader, no quorum, an unreachable member,
/// this node's removal or inability to vote, and a cluster that cannot tolerate another failure. It also publishes how many more voters may
/// fail.
/// </summary>
internal sealed class AvailabilityMonitor(
    BackgroundTaskContext context, ElectionOptions electionOptions, MemberHealthView health, WritableServiceStatus serviceStatus,
    IPeers peers, RemovalMarker? removalMarker, ProblemRegistry problems) : IBackgroundTask
{
    /// <summary>
    /// The grace period before a problem is reported. Members start one after another, and an election takes less time than this even on a
    /// busy machine.
    /// </summary>
    private static readonly TimeSpan s_gracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long an outage must last before the remedy mentions disaster recovery, which can lose data. A reboot takes less time.
    /// </summary>
    private static readonly TimeSpan s_recoveryDelay = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _startedAt = context.Now;
    private TimeSpan _leaderSeenAt = context.Now;
    private TimeSpan _nextCheck;
    private TimeSpan _nextPollAt = context.Now + s_period;

    private bool IsPastGracePeriod => context.Now - _startedAt >= s_gracePeriod;

    public void Tick()
    {
        if (!context.Core.Leader.IsNone) _leaderSeenAt = context.Now;

        // Check once a second, but on every tick during startup and while any problem is published, so that a problem disappears as soon as
        // its cause has ended.
        if (context.Now < _nextCheck && IsPastGracePeriod && problems.Published.Count == 0) return;
        _nextCheck = context.Now + s_period;
        var leaderlessTime = context.Now - _leaderSeenAt;
        var isLeaderless = leaderlessTime >= s_gracePeriod && leaderlessTime >= 3 * electionOptions.Timeout;
        var isMember = !CheckRemoval(isLeaderless);
        CheckVote();
        CheckLeader(isMember && isLeaderless);
        CheckMembers(isMember && IsPastGracePeriod);
        CheckSpareVoters(isMember && IsPastGracePeriod && !isLeaderless);
    }

    public void Handle(object message)
    {
        if (message is ConfigurationInUse) CheckRemoval(isLeaderless: false);
        if (message is ConfigurationInUse or PeerLost) _nextCheck = context.Now;
    }

    /// <summary>
    /// Whether a member is connected, but has not sent any message yet. (<c>Reaches</c> means that it is connected and has sent one.)
    /// </summary>
    private bool IsSilent(MemberId member) => peers.GetConnectionStatus(member).IsConnected && !health.Reaches(member);

    private bool ReportsRemoval(MemberInfo member) => context.Replica.IsRemovedBy(peers.GetConnectionStatus(member.Id).Announcement);

    private string Describe(MemberInfo member) =>
        $"{(member.Name.Length > 0 ? member.Name : member.Id)} ({peers.GetDialledAddress(member.Id) ?? member.PeerAddress})";

    /// <summary>
    /// Returns whether this node was, or may have been, removed from the cluster, and reports that. Members ignore a removed node, and
    /// their announcement of the removal may not reach it, so being ignored by a majority is reported as a possible removal.
    /// </summary>
    private bool CheckRemoval(bool isLeaderless)
    {
        var wasReported = serviceStatus.IsReportedRemoved;
        var isReported = context.Core.Leader.IsNone && (wasReported || context.Replica.Members.Any(ReportsRemoval));
        serviceStatus.IsReportedRemoved = isReported;
        if (isReported != wasReported) removalMarker?.Set(isReported);
        var isRemoved = context.Replica.IsDetached || isReported;
        var isIgnored =
            isLeaderless && context.Replica.Core.CanVote && context.Replica.Voters.Count(IsSilent) >= context.Replica.QuorumSize;
        var description = isRemoved ? $"{context.Name} was removed from the cluster."
            : isIgnored ? $"A majority of the members ignores {context.Name}: "
                + "either it was removed while it was offline, or the other members cannot connect to it."
            : null;
        const string Remedy = "Stop the node, or add it to the cluster again (docs/operate/members.md).";
        const string UncertainRemedy =
            "Check the logs of the other members. If this node was removed, stop it. Otherwise repair the network or the certificates.";
        var remedy = isRemoved ? Remedy : UncertainRemedy;
        serviceStatus.RemovalNotice = description is null ? null : new(ProblemKind.Removed, description, remedy);
        problems.SetOrClear(ProblemKind.Removed, description, remedy);
        return description is not null;
    }

    private void CheckVote() => problems.SetOrClear(
        ProblemKind.CannotVote,
        IsPastGracePeriod && !context.Replica.Core.CanVote ? $"{context.Name} has a new data directory, and cannot vote yet." : null,
        "Start the other members. A cluster's first start needs all members. After that, a majority must accept the new data directory.");

    private void CheckLeader(bool isLeaderless)
    {
        if (!isLeaderless)
        {
            serviceStatus.IsLeaderlessWithQuorum = false;
            problems.Clear(ProblemKind.NoQuorum);
            problems.Clear(ProblemKind.NoLeader);
            return;
        }

        var time = context.Now - _leaderSeenAt;
        var start = $"{context.Name} has had no leader for {time.TotalSeconds:0} s";
        var voters = context.Replica.Members.Where(member => !member.IsLearner).ToList();
        var missing = voters.FindAll(voter => !health.CanVote(voter.Id));
        var needed = context.Replica.QuorumSize;
        var hasQuorum = voters.Count - missing.Count >= needed;
        serviceStatus.IsLeaderlessWithQuorum = hasQuorum;
        problems.SetOrClear(
            ProblemKind.NoLeader, hasQuorum ? $"{start}, although a majority of the members is connected." : null,
            "Start all voters, and resolve any other problems that they report. "
            + "If the network or the disks are slow, raise election.timeout.");

        var names = string.Join(", ", missing.Select(Describe));
        var lack = missing.Exists(voter => health.Reaches(voter.Id)) ? "cannot vote" : "cannot be reached";
        var recovery = time < s_recoveryDelay ? ""
            : " Only if they are permanently lost, recover the cluster (docs/operate/recovery.md), which can lose acknowledged writes.";
        problems.SetOrClear(
            ProblemKind.NoQuorum, hasQuorum ? null : $"{start}: {needed} of {voters.Count} members are needed, but {names} {lack}.",
            $"Start the missing members, or repair the network. The cluster then resumes automatically.{recovery}");
    }

    private void CheckMembers(bool mayReport)
    {
        var missing = context.Replica.Members.Where(member => !health.Reaches(member.Id)).ToList();
        problems.SetOrClear(
            ProblemKind.MemberUnreachable,
            mayReport && missing.Count > 0 ? $"{context.Name} has no connection to {string.Join(", ", missing.Select(Describe))}." : null,
            "Start that member, or remove it if it is permanently lost. If it is running, check the network and the certificates.");

        // Two followers may not have exchanged any message since they connected, so poll the silent members.
        if (missing.Count == 0 || context.Now < _nextPollAt || context.Core.Leader.IsNone) return;
        _nextPollAt = context.Now + s_period;
        foreach (var member in missing.Where(member => IsSilent(member.Id))) peers.Send(member.Id, new SummaryRequest(0));
    }

    /// <summary>
    /// Reports a cluster that cannot tolerate another failure. A cluster with a single voter, or with at most two members, never can, and
    /// is not reported.
    /// </summary>
    private void CheckSpareVoters(bool mayReport)
    {
        var voters = context.Replica.Voters.Count();
        var healthy = context.Replica.Voters.Count(health.IsHealthy);
        serviceStatus.SpareVoters = Math.Max(0, healthy - context.Replica.QuorumSize);
        var hasNoSpare = mayReport && serviceStatus.SpareVoters == 0 && voters > 1 && context.Replica.Members.Count > 2;
        problems.SetOrClear(
            ProblemKind.NoSpareVoter,
            hasNoSpare ? $"The cluster cannot tolerate another failure: {healthy} of {voters} voters are healthy, and it needs a majority."
                : null,
            healthy < voters ? "Bring the other voters back before you stop or restart another voter."
            : "Start the learner. If it is not promoted automatically, run `aq member promote`.");
    }
}
