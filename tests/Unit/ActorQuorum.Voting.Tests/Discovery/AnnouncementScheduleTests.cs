using ActorQuorum.Voting.Discovery;

namespace ActorQuorum.Voting.Tests.Discovery;

[Trait("Row", "QC-1")]
public sealed class AnnouncementScheduleTests
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Last = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    [Fact]
    public void The_pauses_between_announcements_double_up_to_a_limit()
    {
        var times = Times(new(First, Last, 1), TimeSpan.FromMinutes(1), _ => false);
        times[0].ShouldBe(TimeSpan.Zero);
        var pauses = times.Zip(times.Skip(1), (one, next) => next - one).ToArray();
        double[] expected = [100, 200, 400, 800, 1600, 3200, 5000, 5000, 5000];
        for (var i = 0; i < expected.Length; i++)
        {
            pauses[i].TotalMilliseconds.ShouldBeInRange(expected[i], (expected[i] * 1.1) + Step.TotalMilliseconds, $"pause {i}");
        }

        pauses.Length.ShouldBeGreaterThan(12);
    }

    [Fact]
    public void A_connected_node_keeps_announcing_itself_at_the_maximum_interval() =>
        Times(new(First, Last, 1), TimeSpan.FromMinutes(1), _ => true).Count.ShouldBeInRange(10, 13);

    [Fact]
    public void Losing_a_peer_resets_the_backoff()
    {
        var schedule = new AnnouncementSchedule(First, Last, 1);
        schedule.IsDue(TimeSpan.Zero, isConnected: true).ShouldBeTrue();
        var lost = TimeSpan.FromSeconds(1);
        schedule.IsDue(lost, isConnected: false).ShouldBeFalse();
        schedule.ResetBackoff(lost);
        schedule.IsDue(lost + First, isConnected: false).ShouldBeTrue();
        schedule.IsDue(lost + First + First, isConnected: false).ShouldBeFalse();
        schedule.IsDue(lost + First + (First * 1.1), isConnected: false).ShouldBeTrue();
    }

    [Fact]
    public void Nodes_that_were_started_together_announce_themselves_at_different_times()
    {
        var one = Times(new(First, Last, 1), TimeSpan.FromMinutes(1), _ => false);
        var other = Times(new(First, Last, 0x9E3779B97F4A7C15), TimeSpan.FromMinutes(1), _ => false);
        one.Intersect(other).Count().ShouldBeLessThan(one.Count / 2);
    }

    private static List<TimeSpan> Times(AnnouncementSchedule schedule, TimeSpan until, Func<TimeSpan, bool> isConnected)
    {
        var times = new List<TimeSpan>();
        for (var now = TimeSpan.Zero; now < until; now += Step)
        {
            if (schedule.IsDue(now, isConnected(now))) times.Add(now);
        }

        return times;
    }
}
