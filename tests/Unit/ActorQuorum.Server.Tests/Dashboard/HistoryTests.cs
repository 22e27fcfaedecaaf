using System.Collections.Immutable;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Tests.Dashboard;

/// <summary>The samples behind the charts. Member 1 takes them, and member 2 leads.</summary>
public sealed class HistoryTests
{
    private readonly ClusterSampler _sampler = new();
    private TimeSpan _now = ClusterHistory.Period;

    [Fact]
    public void A_sample_covers_all_members_since_the_previous_survey()
    {
        Sample(Member(requests: 1000), Member(requests: 1000, writes: 500)).ShouldBeNull();
        var sample = Sample(Member(requests: 1100), Member(requests: 1300, writes: 700) with { CommitIndex = 7, AppliedIndex = 7 })!;
        (sample.RequestsPerSecond, sample.WritesPerSecond, sample.Lag, sample.HasFlushP99Ms).ShouldBe((40, 20, 7, false));
        sample.WriteP99Ms.ShouldBe(1, tolerance: 0.1);
    }

    [Fact]
    public void Rates_are_unknown_while_the_leader_is_missing_or_has_restarted()
    {
        Sample(Member(), Member(requests: 1000));
        Sample(Member(), Member(requests: 5))!.HasRequestsPerSecond.ShouldBeFalse();
        Sample(Member(), Member(requests: 5))!.HasRequestsPerSecond.ShouldBeTrue();
        Sample(Member(), null)!.HasRequestsPerSecond.ShouldBeFalse();
    }

    [Fact]
    public void A_pause_of_the_node_leaves_a_gap()
    {
        Sample(Member(), Member());
        _now += TimeSpan.FromMinutes(1);
        Sample(Member(), Member()).ShouldBeNull();
        Sample(Member(), Member()).ShouldNotBeNull();
    }

    [Fact]
    public void Each_new_term_with_a_leader_counts_once_except_the_first()
    {
        ElectionRecord first = new(1, new(2), default, default, default, default);
        ImmutableArray<ElectionRecord> later =
            [first with { Term = 4 }, first with { Term = 3, Leader = MemberId.None }, first with { Term = 2 }, first];
        Sample(Member(), Member());
        Sample(Member() with { Elections = [first] }, Member())!.LeaderChanges.ShouldBe(0);
        Sample(Member() with { Elections = later }, Member())!.LeaderChanges.ShouldBe(2);
        Sample(Member() with { Elections = later }, Member())!.LeaderChanges.ShouldBe(0);
    }

    [Fact]
    public void The_history_keeps_a_limited_number_of_samples_for_one_hour()
    {
        var time = new ManualTime();
        var history = new ClusterHistory(time);
        for (var i = 1; i <= 1000; i++) history.Add(new() { AtMs = i });
        time.Advance(TimeSpan.FromSeconds(1));

        history.ReadAfter(-1).Count.ShouldBe(ClusterHistory.MaxSamples);
        history.ReadAfter(998).Select(sample => sample.AgeMs).ShouldBe([1, 0]);
        time.Advance(TimeSpan.FromHours(1));
        history.ReadAfter(-1).ShouldBeEmpty();
    }

    private PeerSummary Member(long requests = 0, long writes = 0) => new()
    {
        Version = "1", Uptime = _now, Requests = requests,
        WriteDurations = [.. DurationBuckets.Seconds.Select(bound => bound == 0.001 ? writes : 0), 0],
    };

    private HistorySample? Sample(params PeerSummary?[] summaries)
    {
        ImmutableArray<PolledMember> members =
            [.. summaries.Select((summary, i) => new PolledMember(new(new((ulong)i + 1), "", "", ""), IsConnected: true, summary))];
        var status = new NodeStatus { ClusterId = 1, Self = members[0].Member, Members = [], Leader = new(2) };
        var sample = _sampler.Add(status, keys: 0, new(members), _now);
        _now += ClusterHistory.Period;
        return sample;
    }
}
