using ActorQuorum.Chaos.Checks;
using static ActorQuorum.EndToEnd.Tests.AkkaClusters.MadeUpHistory;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

public sealed class WorkCheckTests
{
    [Fact]
    public void A_hand_over_with_a_higher_token_is_allowed()
    {
        var check = new WorkCheck(Create(Works('b', 2, 2.1, token: 8), Works('a', 1, 1.1, token: 7)));
        check.Violations.ShouldBeEmpty();
        check.HandOvers.ShouldHaveSingleItem().Process.ShouldBe("b");
    }

    [Theory]
    [InlineData(6)]
    [InlineData(7)]
    public void A_token_that_does_not_rise_is_a_violation(long token) =>
        Check(Works('a', 1, 1.1, token: 7), Works('b', 2, 2.1, token))
            .ShouldHaveSingleItem().ShouldBe($"job has token {token} on b after token 7 on a");

    [Fact]
    public void Two_messages_at_the_same_time_are_a_violation() =>
        Check(Works('a', 1, 1.1), Works('b', 1.05, 1.15)).ShouldHaveSingleItem().ShouldContain("overlaps");

    [Fact]
    public void Two_instances_that_take_turns_are_a_violation() =>
        Check(Works('a', 1, 1.1), Works('b', 2, 2.1), Works('a', 3, 3.1)).ShouldHaveSingleItem().ShouldContain("overlaps");

    [Fact]
    public void Different_jobs_may_overlap() => Check(Works('a', 1, 1.1), Works('b', 1, 1.1) with { Job = "other" }).ShouldBeEmpty();

    [Theory]
    [InlineData(1.99)]
    [InlineData(20.01)]
    public void The_message_that_a_pause_interrupted_may_finish_late(double start)
    {
        var check = new WorkCheck(Create(Works('a', 1, 1.1), Pauses('a', 2, 20), Works('b', 10, 10.1), Works('a', start, 20.1)));
        check.Violations.ShouldBeEmpty();
        check.Interrupted.ShouldHaveSingleItem().Start.ShouldBe(start);
    }

    [Fact]
    public void A_message_that_a_busy_machine_interrupted_may_finish_late() => Check(Works('a', 1, 9), Works('b', 8, 8.1)).ShouldBeEmpty();

    [Fact]
    public void A_second_message_after_a_pause_is_a_violation() =>
        Check(Pauses('a', 2, 20), Works('b', 10, 10.1), Works('a', 1.99, 20.1), Works('a', 20.1, 20.2))
            .ShouldHaveSingleItem().ShouldContain("a finished 2 messages");

    [Theory]
    [InlineData('b', 11, 20)]
    [InlineData('a', 11, 20)]
    [InlineData('a', 0.1, 0.9)]
    public void An_unrelated_pause_does_not_excuse_a_late_message(char process, double start, double end) =>
        Check(Works('a', 1, 1.1), Pauses(process, start, end), Works('b', 10, 10.1), Works('a', 20.1, 20.2))
            .ShouldHaveSingleItem().ShouldContain("overlaps");
}
