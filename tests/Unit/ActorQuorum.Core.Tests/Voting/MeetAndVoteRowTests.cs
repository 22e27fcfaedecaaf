using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Discovery and votes.</summary>
public sealed class MeetAndVoteRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-1")]
    public void One_datagram_is_enough_for_all_nodes_to_connect()
    {
        _cluster.LostDatagrams = 1000;
        var nodes = _cluster.StartMany(4);
        for (var i = 1; i < 4; i++) nodes[i].Handle(new PeerFound(nodes[0].Self));
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 4), 5, "all agree");
    }

    [Fact]
    [Trait("Row", "QC-2")]
    public void Ties_are_broken_by_name_and_then_by_address()
    {
        var order = new CandidateOrder(VotingMetric.EarliestBirth);
        order.Compare(Member("A", "10.0.0.2", 2), Member("B", "10.0.0.1", 1)).ShouldBeLessThan(0);
        order.Compare(Member("A", "10.0.0.1", 2), Member("A", "10.0.0.2", 1)).ShouldBeLessThan(0);
        order.Compare(Member("A", "10.0.0.1", 1), Member("A", "10.0.0.1", 2)).ShouldBeLessThan(0);
        new CandidateOrder(VotingMetric.LowestPort).Compare(Member("B", "x", 1), Member("A", "x", 2)).ShouldBeLessThan(0);
    }

    [Fact]
    [Trait("Row", "QC-2")]
    public void Nodes_started_in_the_same_millisecond_agree()
    {
        foreach (var name in new[] { "C", "A", "B" }) _cluster.Start(name);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "A is the master because of its name");
    }

    [Fact]
    [Trait("Row", "QC-3")]
    public void Of_two_equal_groups_the_one_with_the_worse_candidate_leaves()
    {
        // Two nodes vote for A by start time, and two for D by port.
        _cluster.Start("A", 9000);
        _cluster.RunFor(0.01);
        _cluster.Start("B", 9001);
        _cluster.Start("C", 9002, configure: ByPort);
        _cluster.Start("D", 8000, configure: ByPort);
        _cluster.RunUntil(() => _cluster.Masters.Length == 1, 8, "there is one master");
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "A and B stay");
        _cluster["C"].Stop!.Reason.ShouldBe(VotingStopReason.NoMajority);
        _cluster["D"].Stop!.Text.ShouldContain("the largest group stays");
    }

    private static VotingMember Member(string name, string host, int port) => new(new MemberId((ulong)port), name, host, port, 1000);

    private static VotingOptions ByPort(VotingOptions options) => options with { Metric = VotingMetric.LowestPort };
}
