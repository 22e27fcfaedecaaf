using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Configuration;

namespace ActorQuorum.Tests.DataDirectories;

[Trait("Row", "RN-6")]
public sealed class JoinFileTests
{
    private const string Home = "n4";

    private static readonly ClusterJoin s_join = new(0xC1, new(0xD4),
    [
        new(new(0xA1), "n1", "127.0.0.1:7101", "127.0.0.1:2391"), new(new(0xB2), "", "127.0.0.1:7102", ""),
        new(new(0xD4), "n4", "127.0.0.1:7104", "127.0.0.1:2394"),
    ]);

    [Fact]
    public void The_file_is_readable_text_and_survives_a_crash()
    {
        var disk = new SimulatedDisk(1);
        JoinFile.Write(disk, Home, s_join);
        disk.Crash(CrashMode.LoseUnsynced);

        Encoding.UTF8.GetString(disk.Bytes(Path.Combine(Home, "joined"))).ShouldStartWith(
            "actorquorum-join 1\ncluster 00000000000000c1\nself 00000000000000d4\n"
            + "member 00000000000000a1 n1 127.0.0.1:7101 127.0.0.1:2391\nmember 00000000000000b2 - 127.0.0.1:7102 -\n");
        var read = JoinFile.Read(disk, Home)!;
        (read.ClusterId, read.Self).ShouldBe((s_join.ClusterId, s_join.Self));
        read.Members.ShouldBe(s_join.Members);
    }

    [Fact]
    public void A_founder_has_no_join_file()
    {
        var disk = new SimulatedDisk(1);
        JoinFile.Read(disk, Home).ShouldBeNull();
        disk.CreateDirectory(Home);
        JoinFile.Read(disk, Home).ShouldBeNull();
        NodeIdentityResolver.FindPreviousJoin(disk, ClusterJoinTests.Options()).ShouldBeNull();
    }

    [Fact]
    public void Every_flipped_or_missing_byte_is_detected()
    {
        var disk = new SimulatedDisk(1);
        JoinFile.Write(disk, Home, s_join);
        var whole = disk.Bytes(Path.Combine(Home, "joined")).ToArray();
        for (var at = 0; at < whole.Length; at++)
        {
            byte[] flipped = [.. whole];
            flipped[at] ^= 1;
            ShouldBeRefused(flipped);
            ShouldBeRefused(whole[..at]);
        }
    }

    [Fact]
    [Trait("Row", "CO-4")]
    [Trait("Row", "CO-5")]
    public void Commands_for_stopped_nodes_work_with_a_node_that_joined()
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options();
        Start(disk, options with { Join = s_join });

        using (var offlineStore = OfflineNodeStore.Open(disk, options))
        {
            offlineStore.Identity.Member.ShouldBe(new MemberId(0xD4));
            offlineStore.Reset(() => 0x333);
        }

        NodeIdentityResolver.Find(disk, options)
            .ClusterId.ShouldBe(0xC1UL, "reset deletes the data, but not the membership in the cluster");
        Start(disk, options);
    }

    [Theory]
    [Trait("Row", "CO-4")]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reset_node_can_join_another_cluster_once(bool isFounder)
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options();
        Start(disk, isFounder ? options : options with { Join = s_join });
        Reset(disk, options);
        var other = s_join with { ClusterId = 0xC2, Self = new(0xE5) };

        Start(disk, options with { Join = other });

        NodeIdentityResolver.FindPreviousJoin(disk, options).ShouldBeNull("a node without data can still join another cluster");
        var identity = NodeIdentityResolver.Find(disk, options);
        (identity.ClusterId, identity.Self.Id, identity.IsJoining).ShouldBe((0xC2UL, new MemberId(0xE5), true));
        Start(disk, options);
        Start(disk, options with { Join = s_join });
        NodeIdentityResolver.Find(disk, options).ClusterId.ShouldBe(0xC1UL);
        Reset(disk, options);
        NodeIdentityResolver.Find(disk, options).ClusterId.ShouldBe(0xC1UL);
    }

    [Fact]
    [Trait("Row", "CO-4")]
    public void A_node_with_data_cannot_join_another_cluster()
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options();
        Start(disk, options with { Join = s_join });
        Reset(disk, options);
        using (var storage = Open(disk, options))
        {
            storage.IsReset.ShouldBeTrue();
            var entry = new Entry(1, 3, EntryKind.Command, SnapshotFixture.Put("a", "b"));
            storage.Log.Write([new PersistRequest(0, new HardState(3, MemberId.None, false, []), 0, [entry], 1, 0, 1, [])]);
            storage.Log.Close();
            storage.Log.Dispose();
        }

        Should.Throw<DataDirectoryException>(
            () => NodeIdentityResolver.Find(disk, options with { Join = s_join with { ClusterId = 0xC2 } }))
            .Message.ShouldContain("belongs to member");
        NodeIdentityResolver.FindPreviousJoin(disk, options)!.ClusterId.ShouldBe(0xC1UL);
        using var reopened = Open(disk, options);
        reopened.Log.Dispose();
        reopened.Durable.Entries.ShouldHaveSingleItem();
    }

    /// <summary>Crashes the machine at each step of joining a cluster.</summary>
    [Fact]
    [Trait("Row", "CO-4")]
    public void A_start_after_a_crash_completes_the_join()
    {
        var options = ClusterJoinTests.Options();
        var first = new SimulatedDisk(1);
        Start(first, options);
        Reset(first, options);
        var image = first.Image();
        for (var steps = 0; ; steps++)
        {
            var isDone = false;
            foreach (var mode in Enum.GetValues<CrashMode>())
            {
                var disk = SimulatedDisk.Restore((ulong)steps + 1, image);
                isDone = StartsWithin(disk, steps, options with { Join = s_join });
                disk.Crash(mode);
                OfflineNodeStore.Open(disk, options).Dispose();
                var isKnown = disk.List(Home).Contains(JoinFile.Name);
                Start(disk, isKnown ? options : options with { Join = s_join });
                NodeIdentityResolver.Find(disk, options).ClusterId.ShouldBe(0xC1UL, $"{steps} steps, {mode}");
            }

            if (!isDone) continue;
            steps.ShouldBeGreaterThan(10);
            return;
        }
    }

    [Fact]
    public void A_node_that_joined_restarts_without_asking_the_cluster()
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options();
        Start(disk, options with { Join = s_join });

        var identity = NodeIdentityResolver.Find(disk, options);

        (identity.ClusterId, identity.Self.Id, identity.IsJoining).ShouldBe((0xC1UL, new MemberId(0xD4), true));
        NodeIdentityResolver.FindPreviousJoin(disk, options)!.ClusterId.ShouldBe(0xC1UL);
        NodeIdentityResolver.Find(disk, options with { Join = s_join }).Self.Id.ShouldBe(new MemberId(0xD4));
    }

    [Fact]
    public void An_incomplete_join_can_be_repeated_with_other_members()
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options();
        NodeIdentityResolver.Find(disk, options with { Join = s_join });
        NodeIdentityResolver.Find(disk, options with { Join = s_join with { ClusterId = 0xC2 } }).ClusterId.ShouldBe(0xC2UL);
        NodeIdentityResolver.Find(disk, options).ClusterId.ShouldBe(0xC2UL);
    }

    [Fact]
    public void A_directory_of_another_cluster_cannot_join()
    {
        var options = ClusterJoinTests.Options();
        var other = new SimulatedDisk(2);
        Start(other, options with { Join = s_join });
        Should.Throw<DataDirectoryException>(
            () => NodeIdentityResolver.Find(other, options with { Join = s_join with { ClusterId = 0xC2 } }))
            .Message.ShouldContain("belongs to member");
        NodeIdentityResolver.Find(other, options).ClusterId.ShouldBe(0xC1UL);
    }

    [Fact]
    public void A_node_without_a_disk_asks_the_cluster_at_each_start()
    {
        var disk = new SimulatedDisk(1);
        var options = ClusterJoinTests.Options() with { Storage = StorageKind.Memory };
        NodeIdentityResolver.Find(disk, options with { Join = s_join }).IsJoining.ShouldBeTrue();
        NodeIdentityResolver.Find(disk, options).IsJoining.ShouldBeFalse();
    }

    private static void Reset(SimulatedDisk disk, NodeOptions options)
    {
        using var offlineStore = OfflineNodeStore.Open(disk, options);
        offlineStore.Reset(() => 0x333);
    }

    private static bool StartsWithin(SimulatedDisk disk, int steps, NodeOptions options)
    {
        disk.LosePowerAfter(steps);
        try
        {
            Start(disk, options);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static LiveStorage Open(SimulatedDisk disk, NodeOptions options) =>
        LiveStorage.Open(disk, options, NodeIdentityResolver.Find(disk, options), () => 7, new KeyValueStore());

    private static void Start(SimulatedDisk disk, NodeOptions options)
    {
        var identity = NodeIdentityResolver.Find(disk, options);
        DataDirectory
            .Open(disk, options.DataDirectory, identity.ClusterId, identity.Self.Id, identity.Self.Name, () => 7)
            .Dispose();
    }

    private static void ShouldBeRefused(byte[] bytes)
    {
        var disk = new SimulatedDisk(1);
        disk.CreateDirectory(Home);
        SegmentFile.WriteAtomically(disk, Home, JoinFile.Name, bytes).Dispose();
        Should.Throw<StorageDamagedException>(() => JoinFile.Read(disk, Home)).Message.ShouldContain("joined");
    }
}
