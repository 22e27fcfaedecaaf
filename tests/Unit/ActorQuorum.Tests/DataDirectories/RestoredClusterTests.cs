using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Node;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>All members are restored from one snapshot, and found a cluster together.</summary>
public sealed class RestoredClusterTests
{
    private static readonly string[] s_names = ["n1", "n2", "n3"];

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_members_form_one_cluster_that_replaces_lost_directories()
    {
        await using var cluster = new DiskCluster(3);
        var clusterId = s_names.Select(name => Restore(new LocalFileSystem(), cluster.Options(name))).ToHashSet().ShouldHaveSingleItem();
        foreach (var name in s_names) await cluster.StartAsync(name);
        var leader = await cluster.LeaderAsync();
        await leader.Store.PutAsync("after", "the restore").InTime();
        leader.Status.ClusterId.ShouldBe(clusterId);

        // etcd's snapshot ends at revision 7. A client that has seen revision 8 has seen a lost write.
        leader.Status.Revision.ShouldBeInRange(FreshNumbers.Earliest.SkipFrom(0).Target, 100_000_000_000_000);
        var gaps = leader.View.State.View.Gaps;
        (gaps.InvalidatesWatchFrom(8), gaps.InvalidatesWatchFrom(9)).ShouldBe((false, true));

        // A second restore must not bring back the vote of the first directory.
        var lost = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        var options = cluster.Options(lost);
        await cluster.StopAsync(lost);
        var first = IdentityFile.Read(new LocalFileSystem(), options.DataDirectory);
        Directory.Delete(options.DataDirectory, recursive: true);
        Restore(new LocalFileSystem(), options);
        IdentityFile.Read(new LocalFileSystem(), options.DataDirectory).Incarnation.ShouldBeGreaterThan(first.Incarnation);
        await ShouldHaveAllDataAsync(await cluster.StartAsync(lost));

        // An empty directory receives the restored data from the leader.
        await cluster.StopAsync(lost);
        Directory.Delete(options.DataDirectory, recursive: true);
        var join = ClusterJoin.Find(options, clusterId, leader.Members);
        await ShouldHaveAllDataAsync(await cluster.StartAsync(lost, change: node => node with { Join = join }));
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_restore_that_is_interrupted_at_any_step_can_be_run_again()
    {
        var options = CreateOptions(s_names);
        var whole = new SimulatedDisk(1);
        var clusterId = Restore(whole, options);
        for (var steps = 0; steps < whole.Steps; steps++)
        {
            foreach (var mode in Enum.GetValues<CrashMode>())
            {
                var disk = new SimulatedDisk((ulong)steps + 1);
                disk.LosePowerAfter(steps);
                Record.Exception(() => Restore(disk, options)).ShouldNotBeNull();
                disk.Crash(mode);

                if (!disk.ListIfExists(options.DataDirectory).Contains(IdentityFile.Name)) Restore(disk, options);

                var store = new KeyValueStore();
                using var storage = LiveStorage.Open(disk, options, ClusterIdentity.Create(options), () => 2, store);
                (storage.ClusterId, store.Revision).ShouldBe((clusterId, 7), $"{steps} steps, {mode}");
                RestoreMarker.Exists(disk, options.DataDirectory).ShouldBeFalse();
            }
        }
    }

    [Fact]
    public void The_cluster_id_depends_on_the_file_the_names_and_the_options_but_not_on_addresses()
    {
        var options = CreateOptions(s_names);
        var clusterId = Restore(new SimulatedDisk(1), options);

        Restore(new SimulatedDisk(1), CreateOptions(s_names, client: "") with { Name = "n2" }).ShouldBe(clusterId);
        ulong[] ids =
        [
            clusterId,
            Restore(new SimulatedDisk(1), options, EtcdDatabase.CreateSample().Put(7, "c", "another value")),
            Restore(new SimulatedDisk(1), CreateOptions(["n1", "n2", "n4"])),
            Restore(new SimulatedDisk(1), options with { ClusterName = "other" }),
            Restore(new SimulatedDisk(1), options, change: new(1000, MarksCompacted: false)),
            Restore(new SimulatedDisk(1), options, change: new(0, MarksCompacted: true)),
        ];
        ids.ShouldBeUnique();
    }

    [Fact]
    public void Every_member_gets_the_same_file_with_higher_numbers_from_a_backup()
    {
        var seeds = s_names.Select(name =>
        {
            var disk = new SimulatedDisk(1);
            SnapshotFixture.Write(disk, "backup/a.snap", SnapshotFixture.Head(41, term: 3), EtcdDatabase.CreateSample().Read().Store);
            var options = CreateOptions(s_names) with { Name = name };
            new SnapshotRestore(disk, options, () => 1).RestoreInitialMember(disk.OpenRead("backup/a.snap"), "a", DateTimeOffset.UnixEpoch);

            var store = new KeyValueStore();
            using var storage = LiveStorage.Open(disk, options, ClusterIdentity.Create(options), () => 2, store);
            (store.Revision, storage.Durable.State.Term, storage.Durable.State.Proven).ShouldBe((100_000_000_007, 1_000_000_003, false));
            return Convert.ToHexString(disk.Bytes(storage.Snapshots!.Newest!.Path));
        });

        seeds.ToHashSet().ShouldHaveSingleItem();
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_leader_takes_its_revision_and_term_from_the_clock(bool wasRecoveredBefore)
    {
        var before = new FreshNumbers(DateTimeOffset.UtcNow);
        var store = EtcdDatabase.CreateSample().Read().Store;
        store.RaiseLevel(40, 2);
        if (wasRecoveredBefore) store.Apply(41, SkipRevisionsCommand.Encode(before.SkipFrom(0)));
        var disk = new SimulatedDisk(1);
        SnapshotFixture.Write(disk, "backup/a.snap", SnapshotFixture.Head(41, term: wasRecoveredBefore ? before.Term.Target : 3), store);
        await using var cluster = new DiskCluster(3);
        foreach (var name in s_names)
        {
            new SnapshotRestore(new LocalFileSystem(), cluster.Options(name), () => 1)
                .RestoreInitialMember(disk.OpenRead("backup/a.snap"), "a", DateTimeOffset.UtcNow);
            await cluster.StartAsync(name);
        }

        var leader = await cluster.LeaderAsync();
        var revision = await leader.Store.PutAsync("after", "the restore").InTime();

        var later = new FreshNumbers(DateTimeOffset.UtcNow.AddMinutes(1));
        revision.ShouldBeInRange(before.SkipFrom(0).Target + 3, later.SkipFrom(0).Target);
        leader.View.Lineage.Origin.Id.ShouldBe(SnapshotFixture.Head(41).ClusterId);
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.View.Lineage == leader.View.Lineage), "all have one lineage");
        leader.Status.Term.ShouldBeInRange(before.Term.Target + 1, later.Term.Target);
    }

    [Fact]
    public void An_imported_cluster_begins_at_the_current_level()
    {
        var (disk, options, store, value) = (new SimulatedDisk(1), CreateOptions(s_names), new KeyValueStore(), new string('v', 9000));
        Restore(disk, options, EtcdDatabase.CreateSample().Set("auth", "authEnabled", [0]).Put(8, "akka-persistence/p/x", value));

        using var storage = LiveStorage.Open(disk, options, ClusterIdentity.Create(options), () => 2, store);

        store.Level.ShouldBe(FeatureLevel.Current);
        store.View.Keys.Versions().ShouldContain(version => version.Value.Length == value.Length);
    }

    private static NodeOptions CreateOptions(string[] names, string client = "client:1") => new()
    {
        Name = names[0], ClusterName = "restored", DataDirectory = "data",
        Members = [.. names.Select(name => new MemberContact(name, $"{name}:1", client))],
    };

    private static ulong Restore(IFileSystem files, NodeOptions options, EtcdDatabase? etcd = null, RevisionChange change = default) =>
        new SnapshotRestore(files, options, new Incarnations(TimeProvider.System).Next) { Change = change }
            .RestoreInitialMember((etcd ?? EtcdDatabase.CreateSample()).Read(), DateTimeOffset.UtcNow).ClusterId;

    private static async Task ShouldHaveAllDataAsync(QuorumNode node)
    {
        await Eventually.ShouldBeAsync(() => node.Status is { Revision: > 8, CanVote: true }, "the member has caught up, and votes again");
        (await node.Store.GetAsync("after").InTime()).ShouldNotBeNull();
        (await node.Store.GetAsync("a", Consistency.Serializable).InTime())!.Value.ToString().ShouldBe("third");
    }
}
