using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class RollbackFenceTests
{
    [Theory]
    [InlineData(2026, 7, 189_388_800)]
    [InlineData(2026, 189_388_802, 189_388_803)]
    [InlineData(2026, 1_000_000_007, 1_767_225_600_000)]
    [InlineData(2001, 7, 10_007)]
    [InlineData(2001, 1_000_000_007, 1_000_010_007)]
    [InlineData(2099, 7, 900_000_000)]
    public void The_term_follows_the_clock_without_making_a_copy_look_recovered(int year, long current, long expected)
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

        store.Apply(2, fence.CreateSkipCommand(mayBeMove));

        store.Gaps.InvalidatesWatchFrom(2).ShouldBe(!mayBeMove);
        store.Gaps.InvalidatesWatchFrom(3).ShouldBeTrue();
    }

    [Fact]
    public void A_revision_that_is_ahead_of_the_clock_stays_within_hours_of_it()
    {
        var fence = CreateFence(2026);
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);

        store.Apply(2, fence.CreateSkipCommand(mayBeMove: false));
        store.Apply(3, fence.CreateSkipCommand(mayBeMove: false));

        store.Revision.ShouldBe(3_154_600_000_000);
    }

    private static RollbackFence CreateFence(int year) =>
        new(new FakeTimeProvider(new(year, 1, 1, 0, 0, 0, TimeSpan.Zero)), () => 1, NullLogger.Instance);
}
