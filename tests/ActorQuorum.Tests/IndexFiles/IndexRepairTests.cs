using System.Text;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.TestKit.Cluster;
using static ActorQuorum.Tests.IndexFiles.DamagedCluster;

namespace ActorQuorum.Tests.IndexFiles;

/// <summary>Simulated members repair damaged index files with ranges of keys from each other.</summary>
public sealed class IndexRepairTests
{
    /// <summary>Corrupts two distant key ranges under one span of a large delete, which can only be repaired together.</summary>
    private const int TwoRangesUnderOneRemovalSeed = 1070000;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 5)];

    [Fact]
    [Trait("Length", "medium")]
    public void One_damaged_block_costs_about_its_own_keys()
    {
        var rig = new DamagedCluster(seed: 1);

        DamageKey(rig.Leader, 150);

        rig.ShouldHeal();
        (rig.Replies, rig.SnapshotMessages).ShouldBe((1, 0));
        rig.RepairBytes.ShouldBeInRange(100, 2000, "the store has about 20,000 bytes");
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData("header")]
    [InlineData("footer")]
    [InlineData("changes")]
    [InlineData("leases")]
    public void A_sole_member_repairs_the_parts_of_a_file_that_its_keys_determine(string part)
    {
        var rig = new DamagedCluster(seed: 2, nodes: 1);
        var keys = HashKeys(rig.Leader);
        var file = GetLayers(rig.Leader).Files.Last(file => file.HasLeases);
        var offset = part switch
        {
            "header" => 3,
            "footer" => file.Summary.SizeBytes - 20,
            "changes" => file.Summary.Roots[2].Offset,
            _ => file.Summary.Roots[3].Offset,
        };

        Damage(rig.Leader, file, offset);

        rig.ShouldHeal();
        HashKeys(rig.Leader).ShouldBe(keys);
        rig.Logger.Has("backup").ShouldBeFalse();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void A_missing_file_is_replaced_without_a_snapshot(int seed)
    {
        var rig = new DamagedCluster(seed);
        var node = rig.Cluster["n2"];
        var path = GetPath(ChooseFile(rig, node));
        rig.Cluster.Crash(node);
        node.Disk.Unlink(path);
        node.Values.RecordDamage(path);

        rig.Cluster.Restart(node);

        rig.ShouldHeal();
        rig.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [InlineData(TwoRangesUnderOneRemovalSeed)]
    [Trait("Length", "long")]
    public void Several_damaged_places_of_one_member_are_repaired_without_a_snapshot(int seed)
    {
        var rig = new DamagedCluster(seed);
        rig.RevokeLease();
        rig.Cluster.RunFor(TimeSpan.FromSeconds(1));

        for (var i = 0; i < 6; i++) DamageAnywhere(rig, rig.Cluster["n2"]);

        rig.ShouldHeal();
        rig.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Members_that_are_all_damaged_at_different_places_repair_each_other(int seed)
    {
        var rig = new DamagedCluster(seed);
        var keys = HashKeys(rig.Leader);

        for (var i = 0; i < 3; i++) DamageKey(rig.Cluster.Nodes[i], (100 * i) + (10 * rig.Random.Next(10)));

        rig.ShouldHeal();
        HashKeys(rig.Leader).ShouldBe(keys);
        rig.SnapshotMessages.ShouldBe(0);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_range_comes_in_parts_if_each_other_member_lacks_some_of_it()
    {
        var rig = new DamagedCluster(seed: 1);
        var node = rig.Cluster["n1"];
        var file = GetLayers(node).Files.MaxBy(file => ListUnchangedKeys(file).Count)!;
        var numbers = ListUnchangedKeys(file);
        rig.Cluster.Drop(message => message is { Kind: nameof(IndexRangeRequest), From: not "n1" });
        DamageKey(rig.Cluster["n2"], numbers[0]);
        DamageKey(rig.Cluster["n3"], numbers[^1]);
        rig.Cluster.RunUntil(() => node.Actors!.View.Problems.Published.Count == 2, "the others report their damage");

        Damage(node, file, file.Summary.Roots[0].Offset);

        rig.Cluster.RunUntil(() => !node.Values.HasDamagedIndex, "the first member is repaired");
        rig.SnapshotMessages.ShouldBe(0);
        rig.Cluster.Drop(null);
        rig.ShouldHeal();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Damage_under_a_removal_does_not_bring_its_keys_back(int seed)
    {
        var rig = new DamagedCluster(seed);
        var node = rig.Cluster["n2"];
        rig.RevokeLease();
        rig.Cluster.RunUntil(() => GetLayers(node).HasRemovals, "the index has a removal");

        DamageKey(node, 10 * rig.Random.Next(30));
        GetLayers(node).FindDamaged().ShouldNotBeNull();

        rig.ShouldHeal();
        rig.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Damage_in_an_unfinished_merge_is_repaired(int seed)
    {
        var rig = new DamagedCluster(seed, rateBytes: 20_000);
        var node = rig.Cluster["n2"];
        for (var i = 0; i < 500 && FindMerge() is null; i++) rig.Change();
        var output = FindMerge().ShouldNotBeNull();
        var layers = GetLayers(node).All.SkipWhile(layer => layer != output).Take(output.PendingInputs + 1);
        var files = layers.OfType<FileRun>().Where(run => !run.Files.IsEmpty).Select(run => run.Files[0]).ToList();
        var file = files[rig.Random.Next(files.Count)];

        Damage(node, file, rig.Random.NextInt64(file.Summary.SizeBytes));
        GetLayers(node).FindDamaged().ShouldNotBeNull();

        rig.ShouldHeal();
        rig.SnapshotMessages.ShouldBe(0);

        FileRun? FindMerge() => GetLayers(node).All.OfType<FileRun>().FirstOrDefault(run => run.PendingInputs > 0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Writes_a_compaction_and_a_crash_during_a_repair_do_no_harm(int seed)
    {
        var rig = new DamagedCluster(seed) { ReplyDelay = TimeSpan.FromMilliseconds(300) };
        var node = rig.Cluster.Nodes.First(node => node != rig.Leader);
        DamageKey(node, 10 * rig.Random.Next(30));
        rig.Cluster.RunUntil(() => rig.Replies > 0, "a range is on its way");

        for (var i = 0; i < 5; i++) rig.Change();
        if (seed % 2 == 0) rig.Finish(rig.Cluster.Compact(rig.Leader, rig.Leader.Revision));
        rig.Cluster.RunFor(TimeSpan.FromMilliseconds(rig.Random.Next(400)));
        if (seed % 4 < 3)
        {
            rig.Cluster.Crash(node);
            rig.Cluster.Restart(node);
        }

        for (var i = 0; i < 5; i++) rig.Change();

        rig.ShouldHeal();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void A_repair_survives_a_second_fault_while_its_keys_are_in_flight(int seed)
    {
        var rig = new DamagedCluster(seed) { ReplyDelay = TimeSpan.FromMilliseconds(300) };
        var node = rig.Cluster["n2"];
        var donor = rig.Cluster["n1"];
        var keys = HashKeys(rig.Leader);
        var number = 10 * rig.Random.Next(30);
        DamageKey(node, number);
        rig.Cluster.RunUntil(() => rig.Replies > 0, "a range is on its way");

        switch (seed % 5)
        {
            case 0: DamageAnywhere(rig, node); break;
            case 1: DamageKey(node, (number + 150) % Keys); break;
            case 2: DamageKey(donor, number); break;
            case 3: rig.Cluster.FillDisk(node, freeBytes: 0); break;
            default: rig.Cluster.Isolate(node); break;
        }

        rig.Cluster.RunFor(TimeSpan.FromMilliseconds(rig.Random.Next(400, 4000)));
        rig.Cluster.FillDisk(node, long.MaxValue);
        rig.Cluster.Heal();

        // A node stops when its log cannot grow, and asks the operator to free space and start it again.
        if (seed % 5 == 3 && !node.IsRunning)
        {
            rig.Cluster.Crash(node);
            rig.Cluster.Restart(node);
        }

        rig.ShouldHeal();
        HashKeys(rig.Leader).ShouldBe(keys, "the repair must not change any key");
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(3)]
    public void Members_that_have_all_lost_the_same_keys_say_so_and_promise_no_repair(int nodes)
    {
        var rig = new DamagedCluster(seed: 3, nodes);

        foreach (var node in rig.Cluster.Nodes) DamageKey(node, 150);

        rig.Cluster.RunUntil(() => rig.Cluster.Nodes.All(AdvisesRecovery), "all members advise a recovery", 30);
        var errors = rig.Logger.Errors.Count;
        rig.Cluster.RunFor(TimeSpan.FromSeconds(30));
        rig.Cluster.Nodes.ShouldAllBe(node => AdvisesRecovery(node));
        rig.Logger.Errors.Count.ShouldBe(errors);
        rig.Logger.Errors.Count(line => line.Contains("aq recover", StringComparison.Ordinal)).ShouldBe(nodes);
        rig.Finish(rig.Cluster.Get(rig.Leader, GetKey(0)));
    }

    [Fact]
    [Trait("Length", "long")]
    public void Damage_that_no_member_can_repair_does_not_hold_up_other_repairs()
    {
        var rig = new DamagedCluster(seed: 3);
        var node = rig.Leader;
        foreach (var member in rig.Cluster.Nodes) DamageKey(member, 20);

        DamageKey(node, 280);

        rig.Cluster.RunFor(TimeSpan.FromSeconds(30));
        rig.Finish(rig.Cluster.Get(node, GetKey(280)));
    }

    private static bool AdvisesRecovery(SimulatedNode node) =>
        FindProblem(node)?.Remedy.Contains("aq recover", StringComparison.Ordinal) == true;

    private static List<int> ListUnchangedKeys(KeyFile file) =>
    [
        .. Enumerable.Range(0, Keys)
            .Where(number => number % 10 == 0 && file.Summary.GetRange().Contains(Encoding.UTF8.GetBytes(GetKey(number)))),
    ];

    private static KeyFile ChooseFile(DamagedCluster rig, SimulatedNode node)
    {
        var files = GetLayers(node).Files;
        return files[rig.Random.Next(files.Length)];
    }

    private static void DamageAnywhere(DamagedCluster rig, SimulatedNode node)
    {
        var file = ChooseFile(rig, node);
        Damage(node, file, rig.Random.NextInt64(file.Summary.SizeBytes));
    }
}
