using System.Text;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.TestKit.Cluster;
using static ActorQuorum.Tests.Lsm.CorruptIndexCluster;

namespace ActorQuorum.Tests.Lsm;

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
        var fixture = new CorruptIndexCluster(seed: 1);

        DamageKey(fixture.Leader, 150);

        fixture.ShouldHeal();
        (fixture.Replies, fixture.SnapshotMessages).ShouldBe((1, 0));
        fixture.RepairBytes.ShouldBeInRange(100, 2000, "the store has about 20,000 bytes");
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData("header")]
    [InlineData("footer")]
    [InlineData("changes")]
    [InlineData("leases")]
    public void A_sole_member_repairs_the_parts_of_a_file_that_its_keys_determine(string part)
    {
        var fixture = new CorruptIndexCluster(seed: 2, nodes: 1);
        var keys = HashKeys(fixture.Leader);
        var file = GetLayers(fixture.Leader).Files.Last(file => file.HasLeases);
        var offset = part switch
        {
            "header" => 3,
            "footer" => file.Metadata.SizeBytes - 20,
            "changes" => file.Metadata.Roots[2].Offset,
            _ => file.Metadata.Roots[3].Offset,
        };

        Damage(fixture.Leader, file, offset);

        fixture.ShouldHeal();
        HashKeys(fixture.Leader).ShouldBe(keys);
        fixture.Logger.Has("backup").ShouldBeFalse();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void A_missing_file_is_replaced_without_a_snapshot(int seed)
    {
        var fixture = new CorruptIndexCluster(seed);
        var node = fixture.Cluster["n2"];
        var path = GetPath(ChooseFile(fixture, node));
        fixture.Cluster.Crash(node);
        node.Disk.Unlink(path);
        node.Values.RecordCorruption(path);

        fixture.Cluster.Restart(node);

        fixture.ShouldHeal();
        fixture.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [InlineData(TwoRangesUnderOneRemovalSeed)]
    [Trait("Length", "long")]
    public void Several_damaged_places_of_one_member_are_repaired_without_a_snapshot(int seed)
    {
        var fixture = new CorruptIndexCluster(seed);
        fixture.RevokeLease();
        fixture.Cluster.RunFor(TimeSpan.FromSeconds(1));

        for (var i = 0; i < 6; i++) DamageAnywhere(fixture, fixture.Cluster["n2"]);

        fixture.ShouldHeal();
        fixture.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Members_that_are_all_damaged_at_different_places_repair_each_other(int seed)
    {
        var fixture = new CorruptIndexCluster(seed);
        var keys = HashKeys(fixture.Leader);

        for (var i = 0; i < 3; i++) DamageKey(fixture.Cluster.Nodes[i], (100 * i) + (10 * fixture.Random.Next(10)));

        fixture.ShouldHeal();
        HashKeys(fixture.Leader).ShouldBe(keys);
        fixture.SnapshotMessages.ShouldBe(0);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_range_comes_in_parts_if_each_other_member_lacks_some_of_it()
    {
        var fixture = new CorruptIndexCluster(seed: 1);
        var node = fixture.Cluster["n1"];
        var file = GetLayers(node).Files.MaxBy(file => ListUnchangedKeys(file).Count)!;
        var numbers = ListUnchangedKeys(file);
        fixture.Cluster.Drop(message => message is { Kind: nameof(IndexRangeRequest), From: not "n1" });
        DamageKey(fixture.Cluster["n2"], numbers[0]);
        DamageKey(fixture.Cluster["n3"], numbers[^1]);
        fixture.Cluster.RunUntil(() => node.Actors!.Replica.Problems.Published.Count == 2, "the others report their damage");

        Damage(node, file, file.Metadata.Roots[0].Offset);

        fixture.Cluster.RunUntil(() => !node.Values.HasCorruptIndex, "the first member is repaired");
        fixture.SnapshotMessages.ShouldBe(0);
        fixture.Cluster.Drop(null);
        fixture.ShouldHeal();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Damage_under_a_removal_does_not_bring_its_keys_back(int seed)
    {
        var fixture = new CorruptIndexCluster(seed);
        var node = fixture.Cluster["n2"];
        fixture.RevokeLease();
        fixture.Cluster.RunUntil(() => GetLayers(node).HasRangeTombstones, "the index has a removal");

        DamageKey(node, 10 * fixture.Random.Next(30));
        GetLayers(node).FindCorruptFile().ShouldNotBeNull();

        fixture.ShouldHeal();
        fixture.SnapshotMessages.ShouldBe(0);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [InlineData(2439762)] // The merge replaces the file before the scrubber has seen the damage.
    [Trait("Length", "long")]
    public void Damage_in_an_unfinished_merge_is_repaired(int seed)
    {
        var fixture = new CorruptIndexCluster(seed, rateBytes: 20_000);
        var node = fixture.Cluster["n2"];
        for (var i = 0; i < 500 && FindMerge() is null; i++) fixture.Change();
        var output = FindMerge().ShouldNotBeNull();
        var layers = GetLayers(node).All.SkipWhile(layer => layer != output).Take(output.PendingInputs + 1);
        var files = layers.OfType<SortedRun>().Where(run => !run.Files.IsEmpty).Select(run => run.Files[0]).ToList();
        var file = files[fixture.Random.Next(files.Count)];

        Damage(node, file, fixture.Random.NextInt64(file.Metadata.SizeBytes));
        GetLayers(node).FindCorruptFile().ShouldNotBeNull();

        fixture.ShouldHeal();
        fixture.SnapshotMessages.ShouldBe(0);

        SortedRun? FindMerge() => GetLayers(node).All.OfType<SortedRun>().FirstOrDefault(run => run.PendingInputs > 0);
    }

    /// <summary>With this seed, the merge has already read the damaged block, and replaces the file before a repair starts.</summary>
    [Fact]
    public void A_restart_does_not_return_to_a_corrupt_file_that_a_merge_has_replaced() =>
        Damage_in_an_unfinished_merge_is_repaired(seed: 2395366);

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void Writes_a_compaction_and_a_crash_during_a_repair_do_no_harm(int seed)
    {
        var fixture = new CorruptIndexCluster(seed) { ReplyDelay = TimeSpan.FromMilliseconds(300) };
        var node = fixture.Cluster.Nodes.First(node => node != fixture.Leader);
        DamageKey(node, 10 * fixture.Random.Next(30));
        fixture.Cluster.RunUntil(() => fixture.Replies > 0, "a range is on its way");

        for (var i = 0; i < 5; i++) fixture.Change();
        if (seed % 2 == 0) fixture.Finish(fixture.Cluster.Compact(fixture.Leader, fixture.Leader.Revision));
        fixture.Cluster.RunFor(TimeSpan.FromMilliseconds(fixture.Random.Next(400)));
        if (seed % 4 < 3)
        {
            fixture.Cluster.Crash(node);
            fixture.Cluster.Restart(node);
        }

        for (var i = 0; i < 5; i++) fixture.Change();

        fixture.ShouldHeal();
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    [Trait("Length", "long")]
    public void A_repair_survives_a_second_fault_while_its_keys_are_in_flight(int seed)
    {
        var fixture = new CorruptIndexCluster(seed) { ReplyDelay = TimeSpan.FromMilliseconds(300) };
        var node = fixture.Cluster["n2"];
        var donor = fixture.Cluster["n1"];
        var keys = HashKeys(fixture.Leader);
        var number = 10 * fixture.Random.Next(30);
        DamageKey(node, number);
        fixture.Cluster.RunUntil(() => fixture.Replies > 0, "a range is on its way");

        switch (seed % 5)
        {
            case 0: DamageAnywhere(fixture, node); break;
            case 1: DamageKey(node, (number + 150) % Keys); break;
            case 2: DamageKey(donor, number); break;
            case 3: fixture.Cluster.FillDisk(node, freeBytes: 0); break;
            default: fixture.Cluster.Isolate(node); break;
        }

        fixture.Cluster.RunFor(TimeSpan.FromMilliseconds(fixture.Random.Next(400, 4000)));
        fixture.Cluster.FillDisk(node, long.MaxValue);
        fixture.Cluster.Heal();

        // A node stops when its log cannot grow, and asks the operator to free space and start it again.
        if (node.Failure is { } failure)
        {
            failure.Message.ShouldContain(".wal cannot grow");
            fixture.Cluster.Crash(node);
            fixture.Cluster.Restart(node);
        }

        fixture.ShouldHeal();
        HashKeys(fixture.Leader).ShouldBe(keys, "the repair must not change any key");
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(3)]
    public void Members_that_have_all_lost_the_same_keys_say_so_and_promise_no_repair(int nodes)
    {
        var fixture = new CorruptIndexCluster(seed: 3, nodes);

        foreach (var node in fixture.Cluster.Nodes) DamageKey(node, 150);

        fixture.Cluster.RunUntil(() => fixture.Cluster.Nodes.All(AdvisesRecovery), "all members advise a recovery", 30);
        var errors = fixture.Logger.Errors.Count;
        fixture.Cluster.RunFor(TimeSpan.FromSeconds(30));
        fixture.Cluster.Nodes.ShouldAllBe(node => AdvisesRecovery(node));
        fixture.Logger.Errors.Count.ShouldBe(errors);
        fixture.Logger.Errors.Count(line => line.Contains("aq recover", StringComparison.Ordinal)).ShouldBe(nodes);
        fixture.Finish(fixture.Cluster.Get(fixture.Leader, GetKey(0)));
    }

    [Fact]
    [Trait("Length", "long")]
    public void Damage_that_no_member_can_repair_does_not_hold_up_other_repairs()
    {
        var fixture = new CorruptIndexCluster(seed: 3);
        var node = fixture.Leader;
        foreach (var member in fixture.Cluster.Nodes) DamageKey(member, 20);

        DamageKey(node, 280);

        fixture.Cluster.RunFor(TimeSpan.FromSeconds(30));
        fixture.Finish(fixture.Cluster.Get(node, GetKey(280)));
    }

    private static bool AdvisesRecovery(SimulatedNode node) =>
        FindProblem(node)?.Remedy.Contains("aq recover", StringComparison.Ordinal) == true;

    private static List<int> ListUnchangedKeys(SSTable file) =>
    [
        .. Enumerable.Range(0, Keys)
            .Where(number => number % 10 == 0 && file.Metadata.GetRange().Contains(Encoding.UTF8.GetBytes(GetKey(number)))),
    ];

    private static SSTable ChooseFile(CorruptIndexCluster fixture, SimulatedNode node)
    {
        var files = GetLayers(node).Files;
        return files[fixture.Random.Next(files.Length)];
    }

    private static void DamageAnywhere(CorruptIndexCluster fixture, SimulatedNode node)
    {
        var file = ChooseFile(fixture, node);
        Damage(node, file, fixture.Random.NextInt64(file.Metadata.SizeBytes));
    }
}
