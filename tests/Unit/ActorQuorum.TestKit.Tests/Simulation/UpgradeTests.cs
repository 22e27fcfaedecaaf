using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>Clusters that mix two releases. Only the newer one can delete keys (see <see cref="SimulatedReleases"/>).</summary>
public sealed class UpgradeTests
{
    private const int Older = FeatureLevel.Current - 1;
    private const int Newer = FeatureLevel.Current;
    private static readonly TimeSpan s_longEnough = TimeSpan.FromSeconds(3);

    private readonly SimulatedCluster _cluster = new(SimulatedReleases.Older, nodes: 3, seed: 1);

    [Fact]
    public void A_new_cluster_raises_its_level_before_the_first_command()
    {
        var cluster = new SimulatedCluster(SimulatedReleases.Newer, nodes: 3, seed: 1);
        SimulatedRequest[] deletes = [.. cluster.Nodes.Select(node => cluster.Delete(node, "k"))];
        cluster.RunUntil(() => deletes.All(delete => delete.IsEnded), "answers");
        deletes.ShouldAllBe(delete => delete.Result!.IsSuccess);
        cluster.Invariants.Committed.Entries[1].Entry.Kind.ShouldBe(EntryKind.FeatureLevel);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_new_command_is_refused_until_the_last_member_is_upgraded()
    {
        Install(SimulatedReleases.Newer, "n1", "n2");
        Lead("n1");
        foreach (var name in new[] { "n1", "n2" })
        {
            var refused = Delete(name);
            (refused.Error, refused.Message).ShouldBe((
                QuorumError.UpgradeNeeded,
                $"the request needs feature level {Newer}, but the cluster is at level {Older}; run a release that supports it on n3"));
        }

        Install(SimulatedReleases.Newer, "n3");
        Delete("n2").Result!.IsSuccess.ShouldBeTrue();
        ShouldStayAt(Newer);
    }

    [Fact]
    public void A_member_can_go_back_until_the_level_rises()
    {
        Install(SimulatedReleases.Newer, "n1", "n2");
        Lead("n1");
        Install(SimulatedReleases.Older, "n1", "n2");
        Install(SimulatedReleases.Newer, "n3");
        Lead("n3");
        ShouldStayAt(Older);
        _cluster.Coverage.ReleasesTooOld.ShouldBe(0);

        Install(SimulatedReleases.Newer, "n1", "n2");
        ShouldStayAt(Newer);
        Install(SimulatedReleases.Older, "n1");
        _cluster.Coverage.ReleasesTooOld.ShouldBe(1);
    }

    [Fact]
    public void A_stopped_member_keeps_the_level_from_rising_until_it_is_removed()
    {
        Install(SimulatedReleases.Newer, "n1", "n3");
        Lead("n1");
        _cluster.Crash(_cluster["n3"], CrashMode.ProcessOnly);
        Install(SimulatedReleases.Newer, "n2");
        ShouldStayAt(Older);
        Delete("n1").Message!.ShouldEndWith("run a release that supports it on n3");

        _cluster.RunUntilEnded(_cluster.Detach(_cluster.RunUntilLeader(), _cluster["n3"]));
        ShouldStayAt(Newer);
    }

    [Fact]
    public void An_older_learner_keeps_the_level_from_rising()
    {
        var learner = _cluster.Add();
        _cluster.RunUntilEnded(_cluster.AttachLearners(_cluster.RunUntilLeader(), learner));
        _cluster.Join(learner);
        Install(SimulatedReleases.Newer, "n1", "n2", "n3");
        ShouldStayAt(Older);
        Install(SimulatedReleases.Newer, "n4");
        ShouldStayAt(Newer);
    }

    [Fact]
    public void A_node_that_is_too_old_cannot_join_until_it_is_upgraded()
    {
        Install(SimulatedReleases.Newer, "n1", "n2", "n3");
        ShouldStayAt(Newer);
        var newcomer = _cluster.Add();
        _cluster.RunUntilEnded(_cluster.Attach(_cluster.RunUntilLeader(), newcomer));
        _cluster.Join(newcomer);
        _cluster.RunFor(s_longEnough);
        _cluster.Voters.ShouldBe(["n1", "n2", "n3"]);
        newcomer.LogTerms.ShouldBeEmpty();

        Install(SimulatedReleases.Newer, "n4");
        _cluster.RunUntil(() => _cluster.Voters.Count == 4, "the newcomer is a voter");
        ShouldStayAt(Newer);
    }

    private void Install(CommandSet release, params string[] names)
    {
        foreach (var node in names.Select(name => _cluster[name]))
        {
            _cluster.RunUntilLeader();
            _cluster.Crash(node, CrashMode.ProcessOnly);
            node.InstalledRelease = release;
            _cluster.Restart(node);
            _cluster.RunUntilConverged();
        }
    }

    private void Lead(string name)
    {
        _cluster.RunUntilLeader().Actors!.HandOver(_cluster[name].Id);
        _cluster.RunUntil(() => _cluster.Leader?.Name == name, $"{name} leads");
        _cluster.RunFor(s_longEnough);
    }

    private SimulatedRequest Delete(string name)
    {
        var request = _cluster.Delete(_cluster[name], "k");
        _cluster.RunUntilEnded(request);
        return request;
    }

    private void ShouldStayAt(int level)
    {
        _cluster.RunFor(s_longEnough);
        _cluster.Members.Select(node => node.Level).Distinct().ShouldBe([level]);
    }
}
