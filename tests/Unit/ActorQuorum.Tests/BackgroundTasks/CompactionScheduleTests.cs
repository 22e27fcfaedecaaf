using ActorQuorum.BackgroundTasks.Compaction;

namespace ActorQuorum.Tests.BackgroundTasks;

public sealed class CompactionScheduleTests
{
    private static readonly TimeSpan s_minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void Revisions_are_compacted_some_time_after_they_were_replaced()
    {
        var schedule = new CompactionSchedule(new() { MaxAge = 60 * s_minute });
        schedule.FindDueRevision(default, 100, -1).ShouldBeNull();
        schedule.FindDueRevision(30 * s_minute, 200, -1).ShouldBeNull();
        schedule.FindDueRevision(59 * s_minute, 300, -1).ShouldBeNull();
        schedule.FindDueRevision(60 * s_minute, 300, -1).ShouldBe(100, "100 was the latest an hour ago");
        schedule.FindDueRevision(61 * s_minute, 300, 100).ShouldBeNull("revision 100 is already compacted");
        schedule.FindDueRevision(90 * s_minute, 300, 100).ShouldBe(200);
    }

    [Fact]
    public void A_store_without_writes_is_compacted_at_most_once()
    {
        var schedule = new CompactionSchedule(new() { MaxAge = s_minute });
        for (var minute = 0; minute < 10; minute++)
            schedule.FindDueRevision(minute * s_minute, 1, -1).ShouldBeNull("an empty store has no old revisions");
        schedule.FindDueRevision(10 * s_minute, 5, -1).ShouldBeNull();
        schedule.FindDueRevision(11 * s_minute, 5, -1).ShouldBe(5);
        for (var minute = 12; minute < 20; minute++) schedule.FindDueRevision(minute * s_minute, 5, 5).ShouldBeNull();
    }

    [Fact]
    public void The_number_of_revisions_exceeds_its_limit_by_at_most_a_tenth()
    {
        var schedule = new CompactionSchedule(new() { MaxAge = null, MaxRevisions = 100 });
        schedule.FindDueRevision(default, 111, -1).ShouldBeNull();
        schedule.FindDueRevision(default, 112, -1).ShouldBe(12);
        schedule.FindDueRevision(default, 122, 12).ShouldBeNull();
        schedule.FindDueRevision(default, 123, 12).ShouldBe(23);
    }

    [Fact]
    public void Without_limits_nothing_is_compacted()
    {
        var schedule = new CompactionSchedule(new() { MaxAge = null });
        schedule.FindDueRevision(default, 100, -1).ShouldBeNull();
        schedule.FindDueRevision(1_000_000 * s_minute, 1_000_000, -1).ShouldBeNull();
    }
}
