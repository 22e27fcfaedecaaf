using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>A member starts on a copy of its data directory from the time when it was the only voter.</summary>
[Trait("Kind", "gate")]
public sealed class SoleVoterCopyTests
{
    private static readonly TimeSpan s_long = TimeSpan.FromSeconds(6);

    private readonly CoreCluster _cluster = CoreCluster.Fresh(1);

    public SoleVoterCopyTests() => _cluster.RunUntil(() => _cluster[1].CommitIndex > 0);

    [Fact]
    public void A_moved_node_listens_and_then_leads_without_any_step()
    {
        var (lastIndex, lastTerm) = (_cluster[1].Core.Log.LastIndex, _cluster[1].Term);
        var copy = _cluster[1].Restart(isCopy: true);

        _cluster.Run(copy.Options.CopyListenTime);
        copy.Role.ShouldBe(Role.Follower);

        _cluster.Run(CoreCluster.Timeout * 3);
        (copy.Role, copy.Core.IsCopy).ShouldBe((Role.Leader, false));
        copy.Core.Branch.ShouldBe(new(lastIndex, lastTerm, copy.Term));
    }

    [Fact]
    public void The_copy_waits_for_its_learner_even_if_that_has_never_run()
    {
        _cluster[1].Change(1, Changes.Learn(2));
        _cluster.Settle();
        var copy = _cluster[1].Restart(isCopy: true);

        _cluster.Run(s_long);
        copy.Role.ShouldNotBe(Role.Leader);

        _cluster.Join();
        _cluster.Run(s_long);
        copy.Role.ShouldBe(Role.Leader);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void The_copy_never_elects_itself_once_an_unknown_candidate_has_shown_a_newer_log(int extraEntries, bool leads)
    {
        var copy = _cluster[1].Restart(isCopy: true);

        copy.Receive(copy.Peer(2).AsksPreVote(copy.Term, copy.Core.Log.LastIndex + extraEntries, copy.Term));
        _cluster.Run(s_long);

        (copy.Role == Role.Leader).ShouldBe(leads);
        copy.Core.IsOutdatedCopy.ShouldBe(!leads);
    }

    /// <summary>The copy ends at entry 10 of term 5, and the member has elected itself in term 1000.</summary>
    [Theory]
    [InlineData(10, 5, false, false)]
    [InlineData(99, 4, false, false)]
    [InlineData(11, 5, true, false)]
    [InlineData(3, 6, true, true)]
    [InlineData(99, 999, true, true)]
    [InlineData(11, 1000, false, false)]
    public void Only_a_log_or_a_leader_from_the_skipped_terms_contradicts_a_branch(long index, long term, bool byLog, bool byLeader)
    {
        var branch = new HistoryBranch(LastIndex: 10, LastTerm: 5, NextTerm: 1000);
        var sender = _cluster[1].Peer(2);

        branch.IsContradictedBy(sender.AsksPreVote(term, index, term)).ShouldBe(byLog);
        branch.IsContradictedBy(sender.Beats(term)).ShouldBe(byLeader);
    }
}
