using ActorQuorum.Duties.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Builds the cluster overview from successive polls of all members (<see cref="ClusterSurvey"/>).</summary>
/// <param name="leaderlessSince">When the node lost its leader, if that happened before the first poll.</param>
internal sealed class ClusterObserver(TimeSpan? leaderlessSince = null)
{
    private const double P99 = 0.99;

    private readonly Dictionary<MemberId, ObservedMember> _members = [];
    private TimeSpan? _leaderlessSince = leaderlessSince;

    /// <summary>Adds a survey, and returns the new overview.</summary>
    public ClusterOverview Observe(NodeStatus status, ClusterSurvey survey, TimeSpan now)
    {
        List<ObservedMember> members = [];
        foreach (var surveyed in survey.Members)
        {
            if (!_members.TryGetValue(surveyed.Member.Id, out var member)) member = new() { Info = surveyed.Member };
            member.Add(surveyed, now);
            members.Add(member);
        }

        _members.Clear();
        foreach (var member in members) _members.Add(member.Info.Id, member);
        _leaderlessSince = status.Leader.IsNone ? _leaderlessSince ?? now : null;
        return CreateOverview(status, members, new(members, status, now - _leaderlessSince, survey.Alarms, GetName));
    }

    private ClusterOverview CreateOverview(NodeStatus status, List<ObservedMember> members, HealthReport report)
    {
        var commitIndex = members.Max(member => member.Summary?.CommitIndex) ?? 0;
        var overview = new ClusterOverview
        {
            Health = report.Health,
            Headline = report.Headline,
            Explanation = report.Explanation,
            Notices = { report.Notices },
            Node = status.Self.Id.Value,
            Leader = status.Leader.Value,
            Term = status.Term,
            Members = { members.Select(member => CreateOverview(member, commitIndex)) },
            Elections = { ElectionTimeline.Merge(members, GetName) },
            Revision = status.Revision,
            FeatureLevel = status.FeatureLevel,
        };
        if (!status.Leader.IsNone && overview.Elections.FirstOrDefault(election => election.Term == status.Term) is { } election)
            overview.LedMs = election.AgeMs;
        if (members.Any(member => member.RequestRate is not null))
            overview.RequestsPerSecond = members.Sum(member => member.RequestRate ?? 0);
        if (members.Find(member => member.Info.Id == status.Leader) is { } leader && GetP99Milliseconds(leader.Writes) is { } milliseconds)
            overview.WriteP99Ms = milliseconds;
        return overview;
    }

    private static MemberOverview CreateOverview(ObservedMember member, long commitIndex)
    {
        var info = member.Info;
        var overview = new MemberOverview
        {
            Id = info.Id.Value, Name = info.Name, Peer = info.PeerAddress, Client = info.ClientAddress, Role = member.Role,
        };
        if (member.Summary is not { } summary)
        {
            if (member.Silence is { } silence) overview.SilentMs = (long)silence.TotalMilliseconds;
            return overview;
        }

        overview.Answers = true;
        overview.Version = summary.Version;
        overview.SupportedLevel = member.SupportedLevel ?? 0;
        overview.UptimeMs = (long)summary.Uptime.TotalMilliseconds;
        overview.Lag = commitIndex - summary.AppliedIndex;
        overview.StateSizeBytes = summary.StateSizeBytes;
        overview.StateQuotaBytes = summary.StateQuotaBytes;
        overview.StoreSizeBytes = summary.StoreBytes;
        if (summary.FreeBytes is { } free) overview.FreeBytes = free;
        if (GetP99Milliseconds(member.Flushes) is { } milliseconds) overview.FlushP99Ms = milliseconds;
        return overview;
    }

    private static double? GetP99Milliseconds(IReadOnlyList<long> durations) => DurationBuckets.Quantile(durations, P99) * 1000;

    private string GetName(MemberId id) => _members.GetValueOrDefault(id)?.Info.Name is { Length: > 0 } name ? name : id.ToString();
}
