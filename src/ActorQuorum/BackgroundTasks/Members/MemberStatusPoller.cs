using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Asks the NodeActor to poll all members for their status. It calls <paramref name="OnCompleted"/> with the result, unless the node stops
/// first.
/// </summary>
internal sealed record PollMemberStatus(Action<ClusterStatusPoll> OnCompleted) : BackgroundTaskEvent;

/// <summary>Asks the StorageActor to measure the free disk space.</summary>
internal sealed record MeasureSpace;

/// <summary>
/// The background task that exchanges status summaries (<see cref="PeerSummary"/>) with the other members. On request it polls all members,
/// for example for the status web page, and it responds to their polls. It also pushes this node's summary to them while the node has
/// problems (conditions reported to the operator), so that every member can show them. This works on any node, even without a leader.
/// </summary>
internal sealed class MemberStatusPoller(
    BackgroundTaskContext context, MemberHealthView health, DiskSpaceAccount? diskSpace, IPeers peers,
    RevisionCheck revisions, ProblemRegistry problems, NodeMetrics metrics, RecentDurations recentFlushes) : IBackgroundTask
{
    /// <summary>The maximum number of concurrent polls. Each open web page has at most one in progress.</summary>
    private const int MaxPolls = 16;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    /// <summary>How long a member's problems are shown after its last report.</summary>
    private static readonly TimeSpan s_reportLifetime = TimeSpan.FromSeconds(5);

    private readonly List<PendingStatusPoll> _polls = [];
    private readonly ElectionHistory _elections = new(context.Self);
    private readonly QuotaWarnings _quotas = new(context.Replica, problems);
    private readonly Dictionary<MemberId, TimeSpan> _reportedAt = [];
    private long _lastPollNumber;
    private TimeSpan _nextReportAt;
    private bool _hadProblems;
    private int _reportedChanges;

    public void Tick()
    {
        CompletePolls();
        if (context.Now < _nextReportAt && problems.ChangeCount == _reportedChanges) return;
        _reportedChanges = problems.ChangeCount;
        _nextReportAt = context.Now + s_reportPeriod;
        recentFlushes.Advance(context.Now);
        _quotas.Update();
        ReportProblems();
        foreach (var (member, reportedAt) in _reportedAt)
            if ((context.Now - reportedAt > s_reportLifetime || !context.MemberIds.Contains(member)) && _reportedAt.Remove(member))
                problems.SetReported(member, []);
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case RoleChange change: _elections.Add(change, context.Now); break;
            case PollMemberStatus(var onCompleted): Begin(onCompleted); break;
            case FromPeer(var from, SummaryRequest(var number)): peers.Send(from, new SummaryReply(number, Summarize())); break;
            case FromPeer(var from, SummaryReply reply): OnReply(from, reply); break;
        }
    }

    private void Begin(Action<ClusterStatusPoll> onCompleted)
    {
        var poll = new PendingStatusPoll(++_lastPollNumber, context.Now + s_timeout, onCompleted);
        foreach (var member in context.Replica.Members)
        {
            // Do not query disconnected members. The transport reconnects to them on its own.
            var isSelf = member.Id == context.Self;
            var isConnected = isSelf || peers.GetConnectionStatus(member.Id).IsConnected;
            var isPolled = !isSelf && isConnected && _polls.Count < MaxPolls
                && peers.Send(member.Id, new SummaryRequest(poll.Number));
            poll.Add(
                new(member, isConnected, isSelf ? Summarize() : null) { SupportedLevel = health.GetSupportedLevel(member.Id) }, isPolled);
        }

        if (!poll.TryComplete(context.Now)) _polls.Add(poll);
    }

    private void OnReply(MemberId from, SummaryReply reply)
    {
        _polls.Find(poll => poll.Number == reply.Number)?.AddReply(from, reply.Summary);
        CompletePolls();
        if (!reply.Summary.Problems.IsEmpty) _reportedAt[from] = context.Now;
        problems.SetReported(from, [.. reply.Summary.Problems.Select(problem => problem with { Member = from })]);

        // The sender's disk is full, so measure this node's disk too: the two may share a disk, or be filled by the same application. If
        // this one is also full, the sender must learn that before it sends its clients here.
        if (reply.Summary.Problems.Any(problem => problem.Is(ProblemKind.DiskFull))) context.Tell(new MeasureSpace());
    }

    private void CompletePolls()
    {
        if (_polls.Count > 0) _polls.RemoveAll(poll => poll.TryComplete(context.Now));
    }

    /// <summary>Pushes this node's summary to all connected members while it has problems, and once more after they end.</summary>
    private void ReportProblems()
    {
        var hadProblems = _hadProblems;
        _hadProblems = problems.KindsOf(context.Self).Any();
        if ((!hadProblems && !_hadProblems) || context.Replica.IsDetached) return;

        // Number 0 matches no poll, so the reply counts as unsolicited.
        var report = new SummaryReply(0, Summarize());
        foreach (var member in context.Replica.OtherMembers)
            if (peers.GetConnectionStatus(member.Id).IsConnected)
                peers.Send(member.Id, report);
    }

    private PeerSummary Summarize()
    {
        // An idle node does not measure its free space, so request a measurement for the next summary.
        context.Tell(new MeasureSpace());
        var (state, core) = (context.State, context.Replica.Core);
        var (corrupt, repaired) = context.Replica.Values?.RepairQueue.Totals ?? default;
        return new()
        {
            Version = ProductVersion.Text,
            Role = core.Role,
            Term = core.Term,
            Leader = core.Leader,
            CanVote = core.CanVote,
            HealthIssue = core.HealthIssue,
            CommitIndex = Math.Max(core.CommitIndex, state.AppliedIndex),
            AppliedIndex = state.AppliedIndex,
            Revision = revisions.Find(state.AppliedIndex),
            Uptime = context.Now,
            FreeBytes = diskSpace?.FreeBytes,
            StateSizeBytes = state.SizeBytes,
            StateQuotaBytes = state.QuotaBytes,
            ValueBytes = state.StoreBytes - state.SizeBytes,
            DiskQuotaBytes = state.DiskQuotaBytes == long.MaxValue ? 0 : state.DiskQuotaBytes,
            CorruptValues = corrupt,
            RepairedValues = repaired,
            PurgedRevision = context.Replica.PurgedRevision,
            Requests = metrics.Requests,
            WriteDurations = metrics.ProposalSeconds.Counts,
            FlushDurations = metrics.FsyncSeconds.Counts,
            Elections = _elections.RecordsAt(context.Now),
            Problems = [.. context.Replica.Status.GetOwnProblems().Take(PeerSummary.MaxProblems)],
        };
    }
}

/// <summary>
/// One member's result in a status poll. The summary is null if the member did not reply. A connected member that does not reply is hung or
/// runs a different release.
/// </summary>
internal sealed record PolledMember(MemberInfo Member, bool IsConnected, PeerSummary? Summary)
{
    /// <summary>The highest feature level that the member supports. Null if it is not connected.</summary>
    public int? SupportedLevel { get; init; }
}

/// <summary>The status of all members, sorted by name.</summary>
internal sealed record ClusterStatusPoll(ImmutableArray<PolledMember> Members)
{
    /// <summary>
    /// Returns the highest commit index, or null if the leader has not responded, because a follower's index can be stale.
    /// </summary>
    public long? FindCommitIndex(MemberId leader) => Members.Any(member => member.Member.Id == leader && member.Summary is not null)
        ? Members.Max(member => member.Summary?.CommitIndex)
        : null;
}

/// <summary>A status poll that is waiting for replies from the reachable members. Its callback runs on the NodeActor.</summary>
internal sealed class PendingStatusPoll(long number, TimeSpan deadline, Action<ClusterStatusPoll> onCompleted)
{
    private readonly List<PolledMember> _members = [];
    private readonly HashSet<MemberId> _awaited = [];

    public long Number => number;

    public void Add(PolledMember member, bool expectsReply)
    {
        _members.Add(member);
        if (expectsReply) _awaited.Add(member.Member.Id);
    }

    public void AddReply(MemberId from, PeerSummary summary)
    {
        if (!_awaited.Remove(from)) return;
        var at = _members.FindIndex(member => member.Member.Id == from);
        _members[at] = _members[at] with { Summary = summary };
    }

    /// <summary>Reports the result and returns true if all members have replied or the deadline has passed.</summary>
    public bool TryComplete(TimeSpan now)
    {
        if (_awaited.Count > 0 && now < deadline) return false;
        onCompleted(new([.. _members]));
        return true;
    }
}
