using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using static ActorQuorum.Tests.DataDirectories.OfflineNodeStoreTests;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>If part of a data directory is lost, the node refuses to start and deletes nothing.</summary>
[Trait("Row", "RP-7")]
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class PartialLossTests
{
    private const string Home = "data";
    private static readonly string s_identityPath = Path.Combine(Home, "identity");

    [Theory]
    [InlineData(0, "data in log and snapshots,")]
    [InlineData(1, "data in log-1 and snapshots-1,")]
    [InlineData(2, "data in log-2 and snapshots-2,")]
    [InlineData(3, "data in log-3 and snapshots-3,")]
    public void A_node_with_data_does_not_start_without_its_identity(int era, string expected)
    {
        SimulatedDisk disk = CreateDisk();
        for (int i = 0; i < era; i++) MakeSolo(disk);
        disk.Delete(s_identityPath);

        string message = ShouldRefuseWithoutChanges(disk, () => Open(disk, out _));

        message.ShouldContain(expected);
        message.ShouldContain($"the file {s_identityPath} is missing");
        message.ShouldContain("move the whole directory away");
    }

    [Fact]
    public void A_reset_node_does_not_start_without_its_identity()
    {
        SimulatedDisk disk = CreateDisk();
        using (OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options))
            node.Reset(() => 0x333);
        disk.Delete(s_identityPath);

        ShouldRefuseWithoutChanges(disk, () => Open(disk, out _)).ShouldContain("data in log-1,");
    }

    [Fact]
    public void A_node_with_snapshots_does_not_start_without_identity_and_log()
    {
        SimulatedDisk disk = CreateDisk();
        disk.Delete(s_identityPath);
        foreach ((string path, _) in disk.FilesUnder(Path.Combine(Home, "log"))) disk.Delete(path);

        ShouldRefuseWithoutChanges(disk, () => Open(disk, out _)).ShouldContain("data in snapshots,");
    }

    [Fact]
    public void A_node_with_data_does_not_join_a_cluster_without_its_identity()
    {
        SimulatedDisk disk = CreateDisk();
        MakeSolo(disk);
        disk.Delete(s_identityPath);
        var join = new ClusterJoin(0xC1, new MemberId(7), [new(new(8), "n8", "h8:1", "h8:2")]);

        ShouldRefuseWithoutChanges(disk, () => NodeIdentityResolver.Find(disk, s_options with { Join = join }))
            .ShouldContain("data in log-1 and snapshots-1,");
    }

    [Fact]
    public void A_node_does_not_start_if_its_identity_is_older_than_its_data()
    {
        SimulatedDisk disk = CreateDisk();
        byte[] older = disk.Bytes(s_identityPath).ToArray();
        MakeSolo(disk);
        disk = SimulatedDisk.Restore(2, new Dictionary<string, byte[]>(disk.Image()) { [s_identityPath] = older });

        string message = ShouldRefuseWithoutChanges(disk, () => Open(disk, out _));
        message.ShouldContain("log has no log");
        message.ShouldContain("log-1 and snapshots-1 contain data");
        ShouldRefuseWithoutChanges(disk, () => OfflineNodeStore.Open(disk, s_options)).ShouldContain("log-1 and snapshots-1 contain data");
    }

    [Fact]
    public void A_node_does_not_start_without_the_log_of_its_era()
    {
        SimulatedDisk disk = CreateDisk();
        MakeSolo(disk);
        foreach ((string path, _) in disk.FilesUnder(Path.Combine(Home, "log-1"))) disk.Delete(path);

        ShouldRefuseWithoutChanges(disk, () => Open(disk, out _)).ShouldContain("log-1 has no log");
    }

    [Fact]
    public void The_identity_file_decides_which_of_two_eras_is_used()
    {
        SimulatedDisk disk = CreateDisk();
        var before = disk.Image();
        MakeSolo(disk);
        var both = new Dictionary<string, byte[]>(before);
        foreach ((string path, byte[] bytes) in disk.Image()) both[path] = bytes;
        disk = SimulatedDisk.Restore(2, both);

        using LiveStorage storage = Open(disk, out _);

        storage.Durable.LastIndex.ShouldBe(9 + OfflineNodeStore.BootstrapEntries);
        disk.FilesUnder(Path.Combine(Home, "log")).ShouldBeEmpty();
    }

    [Fact]
    public void A_directory_with_only_a_lock_file_counts_as_new()
    {
        var disk = new SimulatedDisk(1);
        disk.CreateDirectory(Home);
        DirectoryLock.Acquire(disk, Home).Dispose();

        using LiveStorage storage = Open(disk, out _);

        storage.Durable.State.ShouldBe(HardState.Initial);
    }

    private static string ShouldRefuseWithoutChanges(SimulatedDisk disk, Action start)
    {
        var before = disk.Image().Where(IsData).ToDictionary();
        string message = Should.Throw<DataDirectoryException>(start).Message;
        var after = disk.Image().Where(IsData).ToDictionary();
        after.Keys.ShouldBe(before.Keys, ignoreOrder: true);
        foreach ((string path, byte[] bytes) in before) after[path].ShouldBe(bytes, path);
        return message;

        static bool IsData(KeyValuePair<string, byte[]> file) => Path.GetFileName(file.Key) is not ("lock" or "holder");
    }

    private static void MakeSolo(SimulatedDisk disk)
    {
        using OfflineNodeStore node = OfflineNodeStore.Open(disk, s_options);
        node.MakeSolo(node.Read(), () => 0x222, () => 0xA10E, DateTimeOffset.UnixEpoch);
    }
}
