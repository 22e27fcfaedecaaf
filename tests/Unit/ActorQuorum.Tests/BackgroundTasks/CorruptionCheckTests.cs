using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Tests.BackgroundTasks;

public sealed class CorruptionCheckTests
{
    private static readonly MemberId[] s_members = [new(1), new(2), new(3)];
    private static readonly Membership s_voters = Membership.Unbound([.. s_members]);

    [Fact]
    public void A_member_that_differs_from_the_majority_is_damaged()
    {
        var verdict = Evaluate(7, 8, 7);
        verdict.Agreeing.ShouldBe([new(1), new(3)]);
        verdict.Corrupt.ShouldBe([new(2)]);
        verdict.IsDisputed.ShouldBeFalse();
    }

    [Fact]
    public void Without_a_majority_the_state_is_disputed_and_no_member_is_damaged()
    {
        var verdict = Evaluate(7, 8, 9);
        verdict.Agreeing.ShouldBeEmpty();
        verdict.Corrupt.ShouldBeEmpty();
        verdict.IsDisputed.ShouldBeTrue();
    }

    [Fact]
    public void The_result_is_undecided_while_a_missing_answer_could_form_a_majority()
    {
        var verdict = Evaluate(7, 8, null);
        verdict.IsUndecided.ShouldBeTrue();
        verdict.IsDisputed.ShouldBeFalse();
    }

    [Fact]
    public void Learners_do_not_count()
    {
        var membership = s_voters.Select(member => member with { IsVoter = member.Id != new MemberId(3) });
        var verdict = EvaluateWith(membership, 7, 8, 7);
        verdict.Corrupt.ShouldBeEmpty();
        verdict.IsDisputed.ShouldBeTrue();
    }

    [Fact]
    public void A_verdict_is_complete_only_if_all_current_voters_answered()
    {
        Evaluate(7, 8, 7).IsComplete.ShouldBeTrue();
        Evaluate(7, 7, null).IsComplete.ShouldBeFalse();
        EvaluateWith(Membership.Unbound([.. s_members, new(4)]), 7, 7, 7).IsComplete.ShouldBeFalse();
    }

    [Fact]
    public void Members_that_report_no_hash_do_not_affect_the_verdict()
    {
        Evaluate(7, null, null).IsUndecided.ShouldBeFalse();
        Evaluate(null, null, null).IsDisputed.ShouldBeFalse();
        Evaluate(7, 7, null).Corrupt.ShouldBeEmpty();
    }

    [Fact]
    public void The_check_ends_when_all_members_have_answered()
    {
        var check = Begin();
        foreach (var member in s_members)
        {
            check.IsFinished(default).ShouldBeFalse();
            check.Add(member, 7, default);
        }

        check.IsFinished(default).ShouldBeTrue();
    }

    [Theory]
    [InlineData(1, 6)]
    [InlineData(60, 120)]
    public void Followers_get_extra_time_if_the_leader_was_slow(int leaderSeconds, int deadlineSeconds)
    {
        var check = Begin();
        check.IsFinished(TimeSpan.FromSeconds(leaderSeconds)).ShouldBeFalse();
        check.Add(s_members[0], 7, TimeSpan.FromSeconds(leaderSeconds));
        check.IsFinished(TimeSpan.FromSeconds(deadlineSeconds - 1)).ShouldBeFalse();
        check.IsFinished(TimeSpan.FromSeconds(deadlineSeconds)).ShouldBeTrue();
    }

    private static CorruptionCheck Begin() => new(1, s_members[0], s_members, startedAt: default, timeout: TimeSpan.FromSeconds(5));

    private static CorruptionCheckResult Evaluate(params ulong?[] hashes) => EvaluateWith(s_voters, hashes);

    private static CorruptionCheckResult EvaluateWith(Membership membership, params ulong?[] hashes)
    {
        var check = Begin();
        for (var i = 0; i < hashes.Length; i++) check.Add(s_members[i], hashes[i], default);
        return check.Evaluate(membership);
    }
}
