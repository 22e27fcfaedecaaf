using ActorQuorum.Actors.Maintenance;
using ActorQuorum.DataDirectories;
using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Members whose revisions differ. The hourly check of the hashes plays no part here.</summary>
public sealed class StateRepairTests
{
    private readonly SimulatedCluster _cluster = new(3, seed: 5);
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode[] _followers;

    public StateRepairTests()
    {
        _leader = _cluster.RunUntilLeader();
        _followers = [.. _cluster.Nodes.Where(node => node != _leader)];
        _cluster.RunFor(TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void A_follower_refuses_its_first_linearizable_read()
    {
        Fork(_followers[0]);

        _cluster.RunToCompletion(_cluster.Get(_followers[0], "forged")).ShouldBe(QuorumError.NoLeader);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_member_that_differs_from_the_majority_withdraws_and_is_repaired(bool isLeader)
    {
        var wrong = isLeader ? _leader : _followers[0];
        Fork(wrong);

        _cluster.RunFor(TimeSpan.FromSeconds(0.7));
        _cluster.Nodes.Where(HasWithdrawn).ShouldBe([wrong]);
        _cluster.Leader.ShouldNotBe(wrong);
        wrong.Watches.IsStopped.ShouldBeTrue();
        _cluster.RunToCompletion(_cluster.Get(wrong, "forged", Consistency.Serializable)).ShouldBe(QuorumError.NoLeader);
        _cluster.RunToCompletion(_cluster.Put(wrong, "k", "v")).ShouldBe(QuorumError.NoLeader);

        ShouldBeRepaired(wrong);
        wrong.Disk.Bytes(Path.Combine("data", DivergedStateBackup.FileName)).AsSpan().IndexOf("forged"u8).ShouldBePositive();
        _cluster.Crash(wrong, CrashMode.ProcessOnly);
        _cluster.Restart(wrong);
        _cluster.RunUntilConverged();
        wrong.Content.Keys.ShouldBe(["after", "k"]);
    }

    [Fact]
    public void Two_members_that_differ_wait_for_the_third()
    {
        _cluster.Crash(_followers[1]);
        Fork(_followers[0]);

        _cluster.RunFor(TimeSpan.FromSeconds(10));
        _cluster.Members.Where(HasWithdrawn).ShouldBe([_followers[0]]);
        _cluster.Coverage.Repairs.ShouldBe(0);

        _cluster.Restart(_followers[1]);
        ShouldBeRepaired(_followers[0]);
    }

    [Fact]
    public void Members_that_all_differ_keep_their_states_and_serve_nobody()
    {
        Fork(_followers[0], _followers[1], _followers[1]);

        _cluster.RunFor(TimeSpan.FromSeconds(10));

        _cluster.Nodes.ShouldAllBe(node => HasWithdrawn(node));
        _cluster.Coverage.Repairs.ShouldBe(0);
    }

    [Fact]
    public void A_repair_goes_on_without_room_for_the_old_state()
    {
        var wrong = _followers[0];
        _cluster.RunToCompletion(_cluster.Put(_leader, "k", new string('x', 1 << 20))).ShouldBeNull();
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        _cluster.FillDisk(wrong, wrong.Options.Log.ReserveBytes + (5 << 19));

        Fork(wrong);

        _cluster.RunUntil(() => _cluster.Coverage.Repairs == 1 && !HasWithdrawn(wrong), "the repair ends");
        wrong.Disk.List("data").ShouldNotContain(name => name.StartsWith(DivergedStateBackup.FileName, StringComparison.Ordinal));
    }

    [Fact]
    public void A_noted_revision_beyond_the_log_does_not_count()
    {
        var node = _followers[0];
        _cluster.Crash(node, CrashMode.ProcessOnly);
        new RevisionHintFile(node.Disk, "data", node.Incarnation).Save([new(_leader.AppliedIndex + 1, Revision: 99)]);

        _cluster.Restart(node);

        _cluster.RunToCompletion(_cluster.Put(node, "k", "v")).ShouldBeNull();
    }

    private static bool HasWithdrawn(SimulatedNode node) => node.Actors!.Replica.Problems.Find(ProblemKind.StateDiffers) is not null;

    /// <summary>Gives each of the nodes one more revision for the next entry.</summary>
    private void Fork(params SimulatedNode[] nodes)
    {
        var put = _cluster.Put(_leader, "k", "v");
        foreach (var node in nodes) node.PutBypassingLog("forged");
        _cluster.RunUntilEnded(put);
    }

    private void ShouldBeRepaired(SimulatedNode node)
    {
        _cluster.RunUntil(() => !HasWithdrawn(node), "the repair ends");
        _cluster.RunToCompletion(_cluster.Put(node, "after", "v")).ShouldBeNull();
        _cluster.RunUntilConverged();
        _cluster.Nodes.Select(each => each.Digest).Distinct().ShouldHaveSingleItem();
        node.Content.Keys.ShouldBe(["after", "k"]);
        node.Watches.IsStopped.ShouldBeFalse();
        _cluster.Coverage.Repairs.ShouldBe(1);
    }
}
