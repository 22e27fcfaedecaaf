using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>A member restarts on a copy of its data directory while its leader stays in office.</summary>
[Trait("Kind", "gate")]
public sealed class CopyQuorumTests
{
    private readonly CoreCluster _cluster = CoreCluster.Of(3);
    private readonly CoreNode _leader;

    public CopyQuorumTests() => _leader = _cluster.Elect(1);

    [Fact]
    public void A_copy_completes_no_commit_and_no_read_until_the_other_voter_returns()
    {
        _cluster[3].IsUp = false;
        var copy = _cluster[2].Restart(isCopy: true);
        var committed = _leader.CommitIndex;

        _leader.Propose(1);
        _leader.Read(2);
        _cluster.Run(CoreCluster.Heartbeat * 2);

        copy.DurableIndex.ShouldBe(_leader.Core.Log.LastIndex);
        (_leader.CommitIndex, _leader.Reads.Count, copy.Core.IsCopy, copy.Core.CanWitness).ShouldBe((committed, 0, true, false));

        _cluster[3].IsUp = true;
        _cluster.RunUntil(() => !copy.Core.IsCopy);
        _cluster[3].IsUp = false;
        _leader.Propose(3);
        _cluster.Settle();

        _leader.CommitIndex.ShouldBe(_leader.Core.Log.LastIndex, "the copy counts again");
    }

    [Fact]
    public void A_copy_gets_the_entries_that_it_has_forgotten_and_keeps_its_directory()
    {
        var backup = _cluster[2].Durable;
        _leader.Propose(1, 2);
        _cluster.Settle();
        var copy = _cluster.Replace(_cluster[2], backup, _cluster[2].Options.Incarnation, isCopy: true);
        _cluster.OnTurnEnded = _ => (copy.Core.HealthIssue, copy.Core.NeedsNewDirectory).ShouldBe((MemberHealthIssue.None, false));

        _cluster.Run(CoreCluster.Timeout * 6);

        copy.Core.IsCopy.ShouldBeFalse();
        copy.LogTerms.ShouldBe(_leader.LogTerms);
    }

    [Fact]
    public void A_copy_ignores_the_word_that_an_earlier_start_has_caught_up()
    {
        var copy = _cluster[2].Restart(isCopy: true);

        copy.Receive(copy.Peer(1).Beats(_leader.Term) with { CaughtUpCopyId = copy.Options.CopyId + 1 });

        copy.Core.IsCopy.ShouldBeTrue();
    }

    [Fact]
    public void A_copy_counts_no_vote_that_an_earlier_start_has_asked_for()
    {
        var copy = _cluster[2].Restart(isCopy: true);
        _cluster.AdvanceToDeadline(copy);
        RequestVoteReply[] votes = [copy.Peer(1).Votes(copy.Term, isPreVote: true), copy.Peer(3).Votes(copy.Term, isPreVote: true)];

        copy.Receive(votes);
        copy.Role.ShouldBe(Role.PreCandidate);

        copy.Receive([.. votes.Select(vote => vote with { RequestCopyId = copy.Options.CopyId })]);
        copy.Role.ShouldBe(Role.Candidate);
    }

    [Fact]
    public void A_follower_that_rejects_what_it_has_acknowledged_is_probed_once_for_each_heartbeat()
    {
        var follower = _leader.Peer(2);
        var acknowledged = _leader.Core.Log.LastIndex;
        _leader.Turn(new Unreachable(follower.Id));
        _leader.Receive(follower.Confirms(_leader.Term, round: 1));
        follower.Take<AppendEntries>().PreviousIndex.ShouldBe(acknowledged);

        _leader.Receive(follower.Refuses(_leader.Term, acknowledged, hintIndex: 0, hintTerm: 0));
        follower.Take().ShouldBeEmpty();

        _leader.Receive(follower.Confirms(_leader.Term, round: 2));
        follower.Take<AppendEntries>().PreviousIndex.ShouldBe(acknowledged);
    }
}
