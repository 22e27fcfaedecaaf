using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>A returning member remembers the current epoch, so the master continues in a higher one.</summary>
[Trait("Row", "QC-9")]
public sealed class TenureTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    public void A_higher_epoch_of_the_same_master_is_reported_but_is_not_a_new_master()
    {
        var nodes = _cluster.StartMany(3);
        _cluster.RunUntil(() => nodes.All(node => node.Master == "A" && node.Core.Roster.Members.Length == 3), 6, "three agree");
        var (a, c) = (nodes[0], nodes[2]);
        var epoch = a.Core.ActingEpoch;
        _cluster["B"].Crash();
        _cluster.RunFor(3);
        _cluster.Start("B", 8081);
        _cluster.RunUntil(
            () => _cluster["B"].Master == "A" && c.Core.Epoch == a.Core.ActingEpoch && a.Core.ActingEpoch.Counter > epoch.Counter,
            6, "B is back in a higher epoch");
        _cluster.RunFor(1);

        a.Roles.Select(change => (change.From, change.To))
            .ShouldBe([(VotingRole.None, VotingRole.Master), (VotingRole.Master, VotingRole.Master)]);
        a.Roles[^1].Epoch.ShouldBe(a.Core.ActingEpoch);
        c.Roles[^1].Epoch.ShouldBe(a.Core.ActingEpoch);
        foreach (var node in _cluster.Running) node.Events.OfType<MasterSet>().ShouldHaveSingleItem().Master.ShouldBe(a.Self);
    }

    [Fact]
    public void A_master_that_resigned_and_returned_is_reported_again()
    {
        var nodes = _cluster.StartMany(3);
        _cluster.RunUntil(() => nodes.All(node => node.Master == "A" && node.Core.Roster.Members.Length == 3), 6, "three agree");
        _cluster.Cut(["A"], ["B", "C"]);
        _cluster.RunFor(0.7);
        _cluster.Heal();
        _cluster.RunUntil(
            () => nodes.All(node => node.Master == "A" && node.Core.Epoch == nodes[0].Core.ActingEpoch), 6, "A is master again");

        nodes[0].Events.OfType<MasterSet>().Count().ShouldBe(2);
        nodes[0].Roles.Select(change => change.To).ShouldBe([VotingRole.Master, VotingRole.None, VotingRole.Master]);
    }
}
