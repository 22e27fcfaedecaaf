using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Epochs, and at most one master.</summary>
public sealed class EpochRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-12")]
    public void Only_one_of_several_new_nodes_acts_as_master()
    {
        var nodes = _cluster.StartMany(5);
        _cluster.RunFor(10);
        nodes.Count(node => node.Roles.Exists(change => change.To == VotingRole.Master)).ShouldBe(1);
        nodes.ShouldAllBe(node => node.Roles.Count == 1);
    }

    [Fact]
    [Trait("Row", "QC-14")]
    public void Two_formations_merge_after_the_younger_master_has_stopped()
    {
        _cluster.Start("A");
        _cluster.RunFor(3);
        _cluster.Start("B");
        _cluster.Cut(["A"], ["B"]);
        _cluster.RunFor(3);
        _cluster.Masters.Length.ShouldBe(2);
        var olderEpoch = _cluster["A"].Core.ActingEpoch;
        _cluster.Heal();
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "the formations merge");
        _cluster["B"].Roles.Last(change => change.From == VotingRole.Master).To.ShouldBe(VotingRole.None);
        _cluster["A"].Core.ActingEpoch.Formation.ShouldBe(olderEpoch.Formation);
        _cluster["A"].Core.ActingEpoch.Counter.ShouldBeGreaterThan(olderEpoch.Counter, "B had already used the same counter");
    }

    [Fact]
    [Trait("Row", "QC-14")]
    public void Epochs_increase_across_a_restart_of_all_nodes()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        var before = _cluster["A"].Core.ActingEpoch;
        foreach (var node in _cluster.Running.ToArray()) node.Crash();
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        _cluster["A"].Core.ActingEpoch.Counter.ShouldBeGreaterThan(before.Counter);
        _cluster["A"].Core.ActingEpoch.Formation.ShouldNotBe(before.Formation);
    }

    [Fact]
    [Trait("Row", "QC-14")]
    public void A_master_does_not_act_before_its_epoch_is_durable()
    {
        var a = _cluster.Start("A");
        a.DiskDelay = TimeSpan.FromSeconds(3);
        _cluster.RunFor(4.9);
        a.IsActing.ShouldBeFalse();
        _cluster.RunUntil(() => a.IsActing, 1, "A acts once its epoch is durable");
    }

    [Fact]
    [Trait("Row", "QC-14")]
    public void A_paused_master_is_not_the_master_after_the_pause()
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 3), 5, "three agree");
        var epoch = _cluster["A"].Core.ActingEpoch;
        _cluster["A"].Pause(3);
        _cluster.RunUntil(() => _cluster["B"].IsActing, 2, "B acts");
        _cluster["A"].IsActing.ShouldBeFalse();
        _cluster.RunFor(4);
        _cluster["A"].Core.ActingEpoch.ShouldNotBe(epoch);
        _cluster.Running.Count().ShouldBe(3);
    }
}
