using System.Collections.Immutable;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Tests.Dashboard;

public sealed class ClusterObserverTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private static readonly MemberId s_noLeader = MemberId.None;

    private readonly ClusterObserver _observer = new();
    private TimeSpan _now = s_second;

    [Theory]
    [InlineData(1, "The cluster has one voting member, so it cannot survive a failure. Add two more members.")]
    [InlineData(2, "The cluster has two voting members and needs both. Add a third one to survive a failure.")]
    [InlineData(3, "The cluster keeps working if one more member fails.")]
    [InlineData(5, "The cluster keeps working if 2 more members fail.")]
    public void A_healthy_cluster_reports_how_many_members_can_fail(int members, string explanation)
    {
        var overview = Observe(Leader, [.. Enumerable.Range(1, members).Select(Up)]);
        (overview.Health, overview.Headline, overview.Explanation).ShouldBe((Health.Good, "Healthy", explanation));
        overview.Notices.ShouldBeEmpty();
    }

    [Fact]
    public void Each_member_is_shown_with_its_role_level_and_sizes()
    {
        var full = Up(2, summary => summary with { StateSizeBytes = 5, ValueBytes = 995 }) with { SupportedLevel = 3 };

        var overview = Observe(Leader, Up(1), full, Down(3));

        (overview.FeatureLevel, overview.Members[1].SupportedLevel, overview.Members[2].Role).ShouldBe((2, 3, "unreachable"));
        (overview.Members[1].StateSizeBytes, overview.Members[1].StoreSizeBytes).ShouldBe((5, 1000));
    }

    [Theory]
    [InlineData("lost-values", true, "Working, but needs attention", false)]
    [InlineData("of-a-later-release", true, "Working, but needs attention", false)]
    [InlineData("starting", true, "Starting", false)]
    [InlineData("no-space", true, "Client requests are being rejected", true)]
    [InlineData("corrupt", true, "Client requests are being rejected", true)]
    [InlineData("member-unreachable", false, "Electing a leader", false)]
    [InlineData("no-quorum", false, "No quorum", true)]
    [InlineData("no-leader", false, "No leader", true)]
    [InlineData("removed", false, "This node was removed from the cluster", true)]
    public void The_problems_decide_the_headline_and_an_outage_comes_first(string kind, bool hasLeader, string headline, bool isOutage)
    {
        MemberProblem[] problems = [new(Leader, "slow-disk", "Slow.", "Wait."), new(Leader, kind, "Bad.", "Act.")];

        var overview = _observer.Observe(CreateStatus(hasLeader ? Leader : s_noLeader) with { Problems = problems }, new([Up(1)]), _now);

        var health = isOutage ? Health.Bad : Health.Impaired;
        (overview.Health, overview.Headline).ShouldBe((health, headline));
        overview.Notices[isOutage ? 0 : 1].ShouldBe(new Notice { Severity = health, Problem = "Bad.", Remedy = "Act." });
    }

    [Fact]
    public void The_first_start_waits_for_all_members() =>
        _observer.Observe(CreateStatus(s_noLeader) with { Term = 0, CanVote = false }, new([Up(1), Down(2)]), _now)
            .Headline.ShouldBe("Waiting for all members");

    [Fact]
    public void A_busy_member_may_miss_a_survey()
    {
        Observe(Leader, Up(1), Up(2), Up(3));
        Observe(Leader, Up(1), Up(2), Silent(3)).Members[2].Role.ShouldBe("follower");
        _now += TimeSpan.FromSeconds(3);
        Observe(Leader, Up(1), Up(2), Silent(3)).Members[2].Role.ShouldBe("silent");
    }

    [Fact]
    public void Rates_cover_the_last_few_seconds()
    {
        Observe(Leader, Busy(1), Busy(2)).HasRequestsPerSecond.ShouldBeFalse();
        for (var i = 0; i < 20; i++) Observe(Leader, Busy(1), Busy(2));
        var overview = Observe(Leader, Busy(1), Busy(2));

        // Two members, each with 100 requests per second.
        overview.RequestsPerSecond.ShouldBe(200, tolerance: 0.1);
        overview.WriteP99Ms.ShouldBe(1, tolerance: 0.1);

        PolledMember Busy(int number) => Up(number, summary => summary with
        {
            Requests = 100 * (long)_now.TotalSeconds,
            WriteDurations = [.. DurationBuckets.Seconds.Select(bound => bound == 0.001 ? 100 * (long)_now.TotalSeconds : 0), 0],
        });
    }

    [Fact]
    public void A_restarted_member_counts_from_zero_again()
    {
        Observe(Leader, Up(1, summary => summary with { Requests = 1000 }));
        Observe(Leader, Up(1, summary => summary with { Requests = 3, Uptime = TimeSpan.FromMilliseconds(5) }))
            .HasRequestsPerSecond.ShouldBeFalse();
    }

    [Fact]
    public void Only_the_winner_of_an_election_knows_its_cause()
    {
        ElectionRecord won = new(7, Leader, s_second, ElectionCause.LeaderSilent, new(2), s_second);
        ElectionRecord heard = new(7, Leader, default, ElectionCause.Unknown, default, default);
        ElectionRecord lost = new(6, s_noLeader, 2 * s_second, ElectionCause.NoLeader, default, default);
        var overview = Observe(Leader, Up(1, With(won)), Up(2, With(heard, lost)), Up(3, With(heard)));
        overview.Elections.ShouldBe(
        [
            new ElectionOverview { Term = 7, Leader = "n1", Cause = "n2 was silent for 1.0 s", AgeMs = 1000 },
            new ElectionOverview { Term = 6, Leader = "", Cause = "n2 did not get a majority", AgeMs = 2000 },
        ]);
        overview.LedMs.ShouldBe(1000);

        static Func<PeerSummary, PeerSummary> With(params ImmutableArray<ElectionRecord> elections) =>
            summary => summary with { Elections = elections };
    }

    private static MemberId Leader => new(1);

    private static MemberInfo CreateInfo(int number) => new(new((ulong)number), $"n{number}", $"n{number}:1", $"n{number}:2");

    private static PolledMember Down(int number) => new(CreateInfo(number), IsConnected: false, null);

    private static PolledMember Silent(int number) => new(CreateInfo(number), IsConnected: true, null);

    private static NodeStatus CreateStatus(MemberId leader) =>
        new() { ClusterId = 1, Self = CreateInfo(1), Members = [], Leader = leader, Term = 7, FeatureLevel = 2 };

    private PolledMember Up(int number) => Up(number, summary => summary);

    private PolledMember Up(int number, Func<PeerSummary, PeerSummary> change)
    {
        var counts = ImmutableArray.Create(new long[DurationBuckets.Seconds.Length + 1]);
        return new(CreateInfo(number), IsConnected: true, change(new()
        {
            Version = "1", CanVote = true, Uptime = _now, StateQuotaBytes = long.MaxValue, WriteDurations = counts, FlushDurations = counts,
        }));
    }

    private ClusterOverview Observe(MemberId leader, params ImmutableArray<PolledMember> members)
    {
        var status = CreateStatus(leader) with { Members = [.. members.Select(one => one.Member)], SpareVoters = (members.Length - 1) / 2 };
        var overview = _observer.Observe(status, new(members), _now);
        _now += s_second;
        return overview;
    }
}
