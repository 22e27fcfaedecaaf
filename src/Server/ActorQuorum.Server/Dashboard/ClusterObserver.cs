using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Builds the dashboard's cluster overview (health, members, elections and rates) from successive status polls of all members.
/// <see cref="OverviewFeed"/> calls it once per second.
/// </summary>
internal sealed class ClusterObserver
{
    private const double P99 = 0.99;

    private readonly Dictionary<MemberId, ObservedMember> _members = [];

    /// <summary>Adds the result of a poll, and returns the updated overview.</summary>
    public ClusterOverview Observe(NodeStatus status, ClusterStatusPoll poll, TimeSpan now)
    {
        List<ObservedMember> members = [];
        foreach (var polled in poll.Members)
        {
            var member = _members.GetValueOrDefault(polled.Member.Id) ?? new(polled);
            member.Add(polled, now);
            members.Add(member);
        }

        _members.Clear();
        foreach (var member in members) _members.Add(member.Info.Id, member);

        var report = new HealthReport(status);
        var (headline, explanation) = report.Summarize();
        var commitIndex = members.Max(member => member.Summary?.CommitIndex) ?? 0;
        var overview = new ClusterOverview
        {
            Health = report.Health,
            Headline = headline,
            Explanation = explanation,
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

/// <summary>Merges the members' election histories. Only the winner of an election knows its cause.</summary>
internal static class ElectionTimeline
{
    private const int MaxElections = 20;

    /// <summary>Returns one entry for each term, the newest first.</summary>
    public static IEnumerable<ElectionOverview> Merge(IEnumerable<ObservedMember> members, Func<MemberId, string> getName) =>
        members.SelectMany(member => member.Summary?.Elections.Select(record => (member.Info.Id, Record: record)) ?? [])
            .GroupBy(entry => entry.Record.Term)
            .OrderByDescending(term => term.Key)
            .Take(MaxElections)
            .Select(term =>
            {
                // Prefer a record that names the leader and the cause. Among those, take the earliest, because it was made closest to the
                // actual election.
                var (from, record) = term.OrderByDescending(entry => !entry.Record.Leader.IsNone)
                    .ThenByDescending(entry => entry.Record.Cause != ElectionCause.Unknown)
                    .ThenByDescending(entry => entry.Record.Age).First();
                return new ElectionOverview
                {
                    Term = record.Term,
                    Leader = record.Leader.IsNone ? "" : getName(record.Leader),
                    Cause = record.Leader.IsNone ? $"{getName(from)} did not get a majority" : DescribeCause(record, getName),
                    AgeMs = (long)record.Age.TotalMilliseconds,
                };
            });

    private static string DescribeCause(ElectionRecord record, Func<MemberId, string> getName) => record.Cause switch
    {
        ElectionCause.HandedOver => $"{getName(record.Previous)} transferred its leadership",
        ElectionCause.NoLeader => "there was no leader before",
        ElectionCause.LeaderSilent when record.Previous == record.Leader => "it had lost its majority",
        ElectionCause.LeaderSilent =>
            FormattableString.Invariant($"{getName(record.Previous)} was silent for {record.Silence.TotalSeconds:0.0} s"),
        _ => "",
    };
}
