using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class RollbackFenceTests
{
    [Theory]
    [InlineData(2021, 7, 31_622_400)]
    [InlineData(2021, 31_622_402, 31_622_403)]
    [InlineData(2021, 1_000_000_007, 1_609_459_200_000)]
    [InlineData(2001, 7, 10_007)]
    [InlineData(2001, 1_000_000_007, 1_000_010_007)]
    [InlineData(2099, 7, 900_000_000)]
    public void The_term_follows_the_clock_without_making_a_copy_look_recovered(int year, long current, long expected)
    {
        var fence = new RollbackFence(new FakeTimeProvider(new(year, 1, 1, 0, 0, 0, TimeSpan.Zero)), NullLogger.Instance);

        fence.GetNextTerm(current).ShouldBe(expected);
    }

    [Theory]
    [InlineData(2021, false)]
    [InlineData(2021, true)]
    [InlineData(2001, false)]
    [InlineData(2001, true)]
    public void A_watch_from_the_first_skipped_revision_survives_only_a_move(int year, bool mayBeMove)
    {
        var fence = new RollbackFence(new FakeTimeProvider(new(year, 1, 1, 0, 0, 0, TimeSpan.Zero)), NullLogger.Instance);
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);

        store.Apply(2, fence.CreateSkipCommand(mayBeMove));

        store.Gaps.InvalidatesWatchFrom(2).ShouldBe(!mayBeMove);
        store.Gaps.InvalidatesWatchFrom(3).ShouldBeTrue();
    }

    [Fact]
    public void A_revision_that_is_ahead_of_the_clock_stays_within_minutes_of_it()
    {
        var fence = new RollbackFence(new FakeTimeProvider(new(2021, 1, 1, 0, 0, 0, TimeSpan.Zero)), NullLogger.Instance);
        var store = new KeyValueStore();
        store.RaiseLevel(1, 2);

        store.Apply(2, fence.CreateSkipCommand(mayBeMove: false));
        store.Apply(3, fence.CreateSkipCommand(mayBeMove: false));

        store.Revision.ShouldBe(1_609_460_200_000_000);
    }
}
