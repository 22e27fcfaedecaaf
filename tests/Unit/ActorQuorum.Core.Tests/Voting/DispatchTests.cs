using ActorQuorum.Core.Tests.Voting.Harness;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>A slave that leaves has no effect on its master.</summary>
[Trait("Row", "QC-8")]
public sealed class DispatchTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Theory]
    [InlineData(2, "", "B")]
    [InlineData(4, "D", "C")]
    [InlineData(3, "", "B,C")]
    [InlineData(5, "E", "C,D")]
    public void The_master_continues_when_a_slave_leaves(int members, string crashed, string leaving)
    {
        _cluster.StartMany(members);
        var a = _cluster["A"];
        _cluster.RunUntil(() => a.IsActing && a.Core.Roster.Members.Length == members && !a.Core.Roster.IsChanging, 5, "all agree");
        _cluster.RunFor(1);
        if (crashed.Length > 0) _cluster[crashed].Crash();
        _cluster.RunFor(1.5);
        var (roles, epoch) = (a.Roles.Count, a.Core.ActingEpoch);
        foreach (var name in leaving.Split(',')) _cluster[name].Leave();
        for (var step = 0; step < 300; step++)
        {
            _cluster.RunFor(0.01);
            a.IsActing.ShouldBeTrue($"{step * 10} ms after the goodbye\n{_cluster}");
        }

        a.Roles.Count.ShouldBe(roles);
        a.Core.ActingEpoch.ShouldBe(epoch);
        _cluster.Running.ShouldAllBe(node => node.Master == "A");
    }
}
