using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class RollbackFenceTests
{
    [Theory]
    [InlineData(2026, 7, 1_767_225_600_000)]
    [InlineData(2026, 1_767_225_600_002, 1_767_225_600_003)]
    [InlineData(2026, 1_767_225_610_000, 1_767_225_620_000)]
    [InlineData(2026, 1_000_000_007, 1_767_225_600_000)]
    [InlineData(2001, 7, 10_007)]
    [InlineData(2001, 1_000_000_007, 1_000_010_007)]
    [InlineData(2100, 7, 10_007)]
    public void The_term_follows_the_clock_unless_the_clock_is_implausible_or_far_behind(int year, long current, long expected)
    {
        var fence = CreateFence(year);

        fence.GetNextTerm(current).ShouldBe(expected);
    }

    [Theory]
    [InlineData(2026, false)]
    [InlineData(2026, true)]
    [InlineData(2001, false)]
    [InlineData(2001, true)]
    public void A_watch_from_the_first_skipped_revision_survives_only_a_move(int year, bool mayBeMove)
    {
        var fence = CreateFence(year);
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);

        store.Apply(2, fence.CreateSkipCommand(mayBeMove, []));

        store.Gaps.InvalidatesWatchFrom(2).ShouldBe(!mayBeMove);
        store.Gaps.InvalidatesWatchFrom(3).ShouldBeTrue();
    }

    [Theory]
    [InlineData(-1, 3_153_600_000_000)]
    [InlineData(0, 3_153_600_050_000)]
    [InlineData(5, 3_153_600_550_000)]
    [InlineData(6, 3_154_600_600_000)]
    public void Only_a_revision_that_is_far_ahead_of_the_clock_jumps_by_hours(int secondsAhead, long expected)
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);
        var first = new Entry(2, 1, EntryKind.Command, CreateFence(2026, secondsAhead).CreateSkipCommand(mayBeMove: false, []));

        store.Apply(2, first.Payload);
        store.Apply(3, CreateFence(2026).CreateSkipCommand(mayBeMove: false, [first]));

        store.Revision.ShouldBe(expected);
    }

    [Fact]
    public void Leaders_that_fail_right_after_their_jumps_leave_the_revision_within_seconds_of_the_clock()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);
        List<Entry> log = [];
        for (var term = 1; term <= 4; term++)
            log.Add(new(term + 1, term, EntryKind.Command, CreateFence(2026).CreateSkipCommand(mayBeMove: true, log)));

        foreach (var entry in log) store.Apply(entry.Index, entry.Payload);

        store.Revision.ShouldBeInRange(3_153_600_000_000, 3_153_600_300_000);
    }

    private static RollbackFence CreateFence(int year, int seconds = 0) => new(
        new FakeTimeProvider(new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero).AddSeconds(seconds)), () => 1, NullLogger.Instance);
}
