using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class WindowsRuleTests
{
    [Theory]
    [InlineData(true, "new")]
    [InlineData(false, "old")]
    public void A_rename_survives_a_power_cut_only_if_it_was_written_through(bool writesThrough, string content)
    {
        var disk = new SimulatedDisk(seed: 1) { WritesRenamesThrough = writesThrough };
        disk.CreateDirectory("data");
        SegmentFile.WriteAtomically(disk, "data", "file", "old"u8).Dispose();
        disk.Windows = new();

        SegmentFile.WriteAtomically(disk, "data", "file", "new"u8).Dispose();
        disk.Crash(CrashMode.LoseUnsynced);

        HintFile.Read(disk, "data/file").ShouldBe(content);
    }

    [Fact]
    public void Work_that_needs_a_held_file_waits_for_a_minute_and_then_names_it()
    {
        var disk = new SimulatedDisk(seed: 1) { Windows = new() };
        disk.CreateDirectory("data");
        SegmentFile.WriteAtomically(disk, "data", "file", "old"u8).Dispose();
        disk.Windows.Hold("data/file", TimeSpan.FromSeconds(90));

        Should.Throw<FileHeldException>(() => SegmentFile.WriteAtomically(disk, "data", "file", "lost"u8))
            .Message.ShouldContain("file open");
        HintFile.Read(disk, "data/file").ShouldBe("old");
        SegmentFile.WriteAtomically(disk, "data", "file", "new"u8).Dispose();

        HintFile.Read(disk, "data/file").ShouldBe("new");
    }

    [Fact]
    public void A_node_serves_while_a_backup_holds_all_its_files_and_deletes_them_later()
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1, node => node with
        {
            Snapshot = new() { Entries = 20, TrailingEntries = 0 },
            Log = node.Log with { SegmentSizeBytes = 4096 },
        });
        var node = cluster.RunUntilLeader();
        Write();
        var (held, programs) = (node.Disk.Paths.Where(Path.HasExtension).ToArray(), node.Disk.Windows = new());
        held.Select(Path.GetExtension).Distinct().Order().ShouldBe([".snap", ".wal"]);
        foreach (var path in held) programs.Hold(path, TimeSpan.FromDays(1));

        Write();
        (node.Failure, programs.Waited).ShouldBe((null, TimeSpan.Zero));
        held.ShouldBeSubsetOf(node.Disk.Paths);
        programs.ReleaseAll();

        cluster.RunUntil(() => !node.Disk.Paths.Intersect(held).Any(), "the files are deleted");

        void Write()
        {
            var revision = node.Revision;
            for (var i = 0; i < 100; i++)
            {
                cluster.Put(node, "key", new string('v', 50));
                cluster.RunFor(TimeSpan.FromMilliseconds(50));
            }

            node.Revision.ShouldBe(revision + 100);
        }
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(2)]
    public void All_guarantees_hold_while_other_programs_hold_files(ulong seed)
    {
        var run = new SimulationRun(new()
        {
            Seed = seed, Nodes = 3, Duration = TimeSpan.FromSeconds(10), Snapshots = true, Compacts = true, ValueFiles = true,
            IndexFiles = true, Windows = true,
        });

        run.Execute();

        run.Cluster.Nodes.Sum(node => node.Disk.Windows?.Rejections).ShouldNotBeNull().ShouldBeGreaterThan(0);
    }
}
