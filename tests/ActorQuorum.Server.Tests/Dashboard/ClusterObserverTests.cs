using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Duties.Members;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.StateMachine;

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
    public void An_unreachable_member_is_reported_with_its_address()
    {
        var overview = Observe(Leader, Up(1), Up(2), Down(3));
        (overview.Headline, overview.Explanation)
            .ShouldBe(("Working, but needs attention", "If one more member fails, the cluster stops serving clients."));
        overview.Notices.ShouldHaveSingleItem().ShouldBe(new()
        {
            Severity = Health.Impaired,
            Problem = "n3 cannot be reached.",
            Remedy = "Start it, or check the network between this node and n3:1.",
        });
        overview.Members[2].Role.ShouldBe("unreachable");
    }

    [Fact]
    public void The_members_that_keep_the_level_from_rising_are_named()
    {
        var overview = Observe(Leader, Up(1) with { SupportedLevel = 3 }, Up(2) with { SupportedLevel = 2 }, Down(3));
        (overview.FeatureLevel, overview.Members[0].SupportedLevel, overview.Members[1].SupportedLevel).ShouldBe((2, 3, 2));
        overview.Notices[^1].ShouldBe(new()
        {
            Severity = Health.Good,
            Problem = "The cluster is still at feature level 2.",
            Remedy = "The level rises once a newer release runs on n2, n3. After that, no member can go back.",
        });
    }

    [Fact]
    public void A_member_that_is_too_old_is_reported_as_such() =>
        Observe(Leader, Up(1), Up(2), Silent(3) with { SupportedLevel = 1 }).Notices.ShouldHaveSingleItem().ShouldBe(new()
        {
            Severity = Health.Impaired,
            Problem = "n3 runs a release that is too old for this cluster.",
            Remedy = "Upgrade it. It supports feature level 1, and the cluster is at level 2.",
        });

    [Fact]
    public void A_member_with_a_hung_disk_does_not_count_as_a_spare()
    {
        var overview = Observe(Leader, Up(1), Up(2), Up(3, summary => summary with { Trouble = MemberTrouble.DiskHung }));
        (overview.Health, overview.Explanation).ShouldBe((Health.Impaired, "If one more member fails, the cluster stops serving clients."));
        overview.Notices.ShouldHaveSingleItem().Problem.ShouldStartWith("The disk of n3 does not complete its writes");
    }

    [Fact]
    public void A_node_without_a_quorum_reports_how_many_members_are_needed()
    {
        var overview = Observe(s_noLeader, Up(1), Down(2), Down(3));
        (overview.Health, overview.Headline).ShouldBe((Health.Bad, "No quorum"));
        overview.Explanation.ShouldStartWith("1 of 3 voting members can be reached from here, and 2 are needed.");
        overview.Notices.Select(notice => notice.Problem).ShouldBe(["n2 cannot be reached.", "n3 cannot be reached."]);
    }

    [Theory]
    [InlineData(14, false)]
    [InlineData(15, true)]
    public void Recovery_is_mentioned_only_after_a_long_outage_and_with_its_risk(int minutes, bool isMentioned)
    {
        var overview = new ClusterObserver(leaderlessSince: TimeSpan.Zero)
            .Observe(CreateStatus(s_noLeader), new([Up(1), Down(2), Down(3)], AlarmSet.None), TimeSpan.FromMinutes(minutes));
        overview.Notices[^1].Remedy.Contains("can lose acknowledged writes", StringComparison.Ordinal).ShouldBe(isMentioned);
    }

    [Fact]
    public void A_missing_leader_is_reported_as_an_election_at_first_and_later_as_a_fault()
    {
        Observe(s_noLeader, Up(1), Up(2), Up(3)).Headline.ShouldBe("Electing a leader");
        _now += TimeSpan.FromSeconds(6);
        Observe(s_noLeader, Up(1), Up(2), Up(3)).Headline.ShouldBe("No leader");
        Observe(Leader, Up(1), Up(2), Up(3)).Headline.ShouldBe("Healthy");
        Observe(s_noLeader, Up(1), Up(2), Up(3)).Headline.ShouldBe("Electing a leader");
    }

    [Fact]
    public void The_first_start_waits_for_all_members() =>
        Observe(s_noLeader, Up(1, summary => summary with { CanVote = false }), Down(2)).Headline.ShouldBe("Waiting for all members");

    [Fact]
    public void A_removed_node_reports_its_removal() =>
        Observe(s_noLeader, Up(2), Up(3)).Headline.ShouldBe("This node was removed from the cluster");

    [Fact]
    public void An_alarm_is_listed_first_and_includes_its_remedy()
    {
        var alarms = new AlarmSet([], [new(AlarmType.Nospace, 2)]);
        var overview = _observer.Observe(CreateStatus(Leader), new([Up(1), Up(2), Down(3)], alarms), _now);
        (overview.Health, overview.Headline).ShouldBe((Health.Bad, "Client requests are being refused"));
        overview.Notices[0].Problem.ShouldBe("n2 has no space left. Writes are refused.");
        overview.Notices[0].Remedy.ShouldStartWith("Free space on its disk");
    }

    [Theory]
    [InlineData(100, 5, "memory quota", "storage.quota")]
    [InlineData(5, 995, "disk quota", "storage.disk-quota")]
    public void The_notices_name_the_quota_that_is_full(long memoryBytes, long valueBytes, string quota, string setting)
    {
        var full = Up(2, summary => summary with
        {
            StateSizeBytes = memoryBytes, StateQuotaBytes = 100, ValueBytes = valueBytes, DiskQuotaBytes = 1000,
        });
        var overview = _observer.Observe(CreateStatus(Leader), new([Up(1), full], new([], [new(AlarmType.Nospace, 2)])), _now);

        overview.Notices.Single().Problem.ShouldBe("n2 has no space left. Writes are refused.");
        overview.Notices.Single().Remedy.ShouldStartWith($"Its {quota} is full: delete keys, or raise {setting}.");
        (overview.Members[1].StateSizeBytes, overview.Members[1].StoreSizeBytes).ShouldBe((memoryBytes, memoryBytes + valueBytes));
    }

    [Theory]
    [InlineData("lost-values", "Working, but needs attention")]
    [InlineData("starting", "Starting")]
    public void The_problems_of_a_member_are_listed_with_their_remedies(string kind, string headline)
    {
        var overview = Observe(Leader, Up(1, summary => summary with { Problems = [new(default, kind, "Bad.", "Act.")] }), Up(2), Up(3));
        (overview.Health, overview.Headline).ShouldBe((Health.Impaired, headline));
        overview.Notices.ShouldBe([new Notice { Severity = Health.Impaired, Problem = "Bad.", Remedy = "Act." }]);
    }

    [Fact]
    public void Damage_is_reported_without_changing_the_health()
    {
        var overview = Observe(Leader, Up(1), Up(2, summary => summary with { DamagedValues = 4, HealedValues = 3 }), Up(3));
        overview.Headline.ShouldBe("Healthy");
        overview.Notices.Single().Problem.ShouldBe("n2 has found damaged values on its disk, and has healed 3 since it started.");
    }

    [Fact]
    public void A_busy_member_may_miss_a_survey()
    {
        Observe(Leader, Up(1), Up(2), Up(3));
        Observe(Leader, Up(1), Up(2), Silent(3)).Headline.ShouldBe("Healthy");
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

        SurveyedMember Busy(int number) => Up(number, summary => summary with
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

    private static SurveyedMember Down(int number) => new(CreateInfo(number), IsConnected: false, null);

    private static SurveyedMember Silent(int number) => new(CreateInfo(number), IsConnected: true, null);

    private static NodeStatus CreateStatus(MemberId leader) =>
        new() { ClusterId = 1, Self = CreateInfo(1), Members = [], Leader = leader, Term = 7, FeatureLevel = 2 };

    private SurveyedMember Up(int number) => Up(number, summary => summary);

    private SurveyedMember Up(int number, Func<PeerSummary, PeerSummary> change)
    {
        var counts = ImmutableArray.Create(new long[DurationBuckets.Seconds.Length + 1]);
        return new(CreateInfo(number), IsConnected: true, change(new()
        {
            Version = "1", CanVote = true, Uptime = _now, StateQuotaBytes = long.MaxValue, WriteDurations = counts, FlushDurations = counts,
        }));
    }

    private ClusterOverview Observe(MemberId leader, params ImmutableArray<SurveyedMember> members)
    {
        var overview = _observer.Observe(CreateStatus(leader), new(members, AlarmSet.None), _now);
        _now += s_second;
        return overview;
    }
}
