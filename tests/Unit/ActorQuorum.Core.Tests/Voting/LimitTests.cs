using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Limits on the number of known nodes.</summary>
public sealed class LimitTests
{
    private const int MemberLimit = 10;
    private static readonly VotingMember A = VotingCoreFixture.Member("A", 1);
    private static readonly VotingMember B = VotingCoreFixture.Member("B", 2);
    private static readonly VotingMember C = VotingCoreFixture.Member("C", 3);
    private static readonly VotingEpoch Epoch = new(new(1000, 1), 1);

    [Fact]
    public void A_roster_with_too_many_members_is_refused()
    {
        var node = Limited();
        node.ReceiveRoster(A, Epoch, ClaimState.Claiming, node.CreateRoster(new(1, 1), [A, B, .. UnknownPeers(MemberLimit - 1)]));
        node.Core.Epoch.ShouldBe(VotingEpoch.None);
        node.Core.Others.Length.ShouldBe(1);
        node.Events.OfType<MemberRefused>().ShouldBe([new MemberRefused(B, RejectionReason.Full, null)]);
    }

    [Fact]
    public void At_the_limit_roster_members_evict_other_known_nodes()
    {
        var node = Limited();
        foreach (var peer in UnknownPeers(MemberLimit)) node.Handle(new PeerFound(peer));
        node.Core.Others.Length.ShouldBe(MemberLimit - 1);
        node.ReceiveRoster(A, Epoch, ClaimState.Claiming, node.CreateRoster(new(1, 1), A, B, C, VotingCoreFixture.Member("D", 4)));
        node.Core.Epoch.ShouldBe(Epoch);
        node.Core.Others.Length.ShouldBe(MemberLimit - 1);
        node.Core.Others.Where(other => other.IsInRoster).Select(other => other.Member.Name).ShouldBe(["A", "C", "D"]);
    }

    [Fact]
    public void Many_silent_nodes_do_not_keep_a_real_one_out()
    {
        var node = Limited();
        foreach (var peer in UnknownPeers(MemberLimit)) node.Handle(new PeerFound(peer));
        node.Run(4, () =>
        {
            node.Receive(A);
            if (node.Now > TimeSpan.FromSeconds(3.7)) node.Receive(C);
        });
        node.Core.Others.Where(other => other.State == MemberState.Live).Select(other => other.Member.Name).ShouldBe(["A", "C"]);
        node.Core.Others.Length.ShouldBe(MemberLimit - 1);
    }

    [Fact]
    [Trait("Row", "QC-5")]
    [Trait("Row", "QC-11")]
    public void A_member_that_moved_to_another_formation_is_logged_once_and_not_forgotten()
    {
        var node = Limited();
        node.ReceiveRoster(A, Epoch, ClaimState.Claiming, node.CreateRoster(new(1, 1), A, B, C));
        node.MakeDurable();
        node.Run(0.5, () =>
        {
            HearMaster();
            node.Receive(C, InSameFormation);
        });
        node.Run(0.5, () =>
        {
            HearMaster();
            node.Receive(C, InOtherFormation);
        });
        node.Events.OfType<MemberLeft>().ShouldBe([new MemberLeft(C, new(500, 1))]);
        node.Run(32, HearMaster);
        node.Core.Roster.Contains(C.Id).ShouldBeTrue();
        node.Core.Others.Select(other => other.Member).ShouldContain(C, "otherwise it would count as a member again");

        void HearMaster() => node.Receive(A, InSameFormation);
    }

    [Fact]
    [Trait("Row", "QC-6")]
    public void A_node_that_left_stays_connected_for_a_while()
    {
        var node = new VotingCoreFixture(new() { Self = B, LostAfter = TimeSpan.FromSeconds(4), OnMinority = OnMinority.Wait });
        node.Run(0.5, () => node.Receive(A));
        node.Handle(new MessageReceived(new Goodbye(A.Id, B.Id, VotingEpoch.None, false, 0)));
        node.Run(3);
        node.Disconnected.ShouldBeEmpty();
        node.Run(2);
        node.Disconnected.ShouldBe([A.Id]);
    }

    [Fact]
    public void Too_many_members_are_refused()
    {
        var cluster = new VotingCoreCluster();
        for (var i = 0; i < 3; i++) cluster.Start($"n{i}", configure: options => options with { MaxMembers = 3 });
        cluster.RunUntil(() => cluster.Running.All(node => node.Master is not null), 5, "three agree");
        cluster.Start("n3", configure: options => options with { MaxMembers = 3 });
        cluster.RunFor(3);
        cluster["n0"].Events.ShouldContain(e => e is MemberRefused && ((MemberRefused)e).Why == RejectionReason.Full);
        cluster["n0"].Core.Roster.Members.Length.ShouldBe(3);
    }

    private static VotingCoreFixture Limited()
    {
        var node = new VotingCoreFixture(new() { Self = B, MaxMembers = MemberLimit, OnMinority = OnMinority.Wait });
        node.Run(0.5, () => node.Receive(A));
        return node;
    }

    private static Beat InSameFormation(Beat beat) => beat with
    {
        Epoch = Epoch, Master = A.Id, ClaimState = beat.From == A.Id ? ClaimState.Acting : ClaimState.None,
        Stamp = new(1, 1), Counter = 1, Vote = A.Id,
    };

    private static Beat InOtherFormation(Beat beat) => beat with
    {
        Epoch = new(new(500, 1), 3), Master = new MemberId(77), Stamp = new(3, 1), Counter = 3, Vote = new MemberId(77),
    };

    private static IEnumerable<VotingMember> UnknownPeers(int count) =>
        Enumerable.Range(0, count).Select(i => VotingCoreFixture.Member($"s{i}", 100 + (ulong)i));
}
