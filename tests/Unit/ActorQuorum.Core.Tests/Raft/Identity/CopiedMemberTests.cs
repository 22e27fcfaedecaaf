using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>Nodes that run on a copy of a member's data directory, or of its configuration.</summary>
public sealed class CopiedMemberTests
{
    /// <summary>Each letter is a voter: an original, a copy, or one that is down.</summary>
    [Theory]
    [InlineData("oc-", false)]
    [InlineData("ooc--", false)]
    [InlineData("c", true)]
    [InlineData("oc", true)]
    [InlineData("ooc", true)]
    [InlineData("cc-", false)]
    [InlineData("ccc", true)]
    [InlineData("oocc", true)]
    [InlineData("oooc-", true)]
    public void A_copy_does_not_complete_a_majority_while_a_voter_is_absent(string voters, bool elects)
    {
        var cluster = CoreCluster.Of(voters.Length, options => options with { IsCopy = voters[(int)options.Self.Value - 1] == 'c' });
        for (var i = 0; i < voters.Length; i++) cluster[i + 1].IsUp = voters[i] != '-';

        cluster.Run(TimeSpan.FromSeconds(5));

        cluster.Nodes.Any(node => node.Role == Role.Leader).ShouldBe(elects);
        cluster.Nodes.Any(node => node.Core.IsCopy).ShouldBe(!elects);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_confirmed_copy_completes_a_majority_but_any_leader_skips_terms(int candidate)
    {
        var cluster = CoreCluster.Of(3, options => options with
        {
            IsCopy = options.Self.Value == 1,
            IsCopyConfirmed = options.Self.Value == 1,
            RollbackFence = options.Self.Value == (ulong)candidate ? new FakeFence() : null,
            ElectionTimeout = options.ElectionTimeout * (options.Self.Value == (ulong)candidate ? 1 : 10),
        });
        cluster[3].IsUp = false;

        cluster.RunUntil(() => cluster[candidate].Role == Role.Leader);

        cluster[candidate].Term.ShouldBeGreaterThanOrEqualTo(FakeFence.SkippedTerms);
    }

    [Fact]
    public void A_namesake_at_another_address_does_not_take_the_vote_of_a_member()
    {
        var cluster = CoreCluster.Fresh(
            3, options => options with { Contacts = [.. Enumerable.Range(1, 3).Select(CoreCluster.CreateNewcomer)] });
        cluster.Run(TimeSpan.FromSeconds(3));
        var leader = cluster.Nodes.Single(node => node.Role == Role.Leader);
        var member = leader.Peer(leader == cluster[2] ? 3 : 2);
        var namesake = member with { Incarnation = member.Incarnation + 1 };
        var introduction = namesake.Introduces(FoundingPhase.Gathering) with { Contact = new("n", "elsewhere:7101") };

        leader.Receive(introduction);
        leader.Core.Membership.GetIncarnation(member.Id).ShouldBe(member.Incarnation);

        leader.Receive(namesake.Confirms(leader.Term, round: 1, canVote: false), introduction);
        leader.Core.Membership.GetIncarnation(member.Id).ShouldBe(namesake.Incarnation, "it has answered at the member's address");
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void Only_a_longer_log_tells_another_cluster_from_a_removed_member(int extraEntries, bool isOther)
    {
        var cluster = CoreCluster.Fresh(1);
        var leader = cluster[1];
        cluster.RunUntil(() => leader.Role == Role.Leader);

        var request = leader.Peer(2).AsksPreVote(leader.Term, leader.Core.Log.LastIndex + extraEntries, leader.Term);

        leader.Core.IsFromOtherCluster(request).ShouldBe(isOther);
    }

    private sealed class FakeFence : IRollbackFence
    {
        public const long SkippedTerms = 1000;

        public long GetNextTerm(long currentTerm) => currentTerm + SkippedTerms;

        public ReadOnlyMemory<byte> CreateSkipCommand(bool mayBeMove, IEnumerable<Entry> recentEntries) => "skip"u8.ToArray();
    }
}
