using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Voting;
using ActorQuorum.Voting.Epochs;

namespace ActorQuorum.Formats.Tests;

/// <summary>A newer format is refused as newer, and no file changes. The same byte with a wrong checksum is damage.</summary>
public sealed class NewerFormatTests
{
    private const string Newer = "was written by a newer version of ActorQuorum";

    public static TheoryData<string> InDataDirectory => [.. VersionEdit.All.Keys.Where(what => what != "epoch")];

    public static TheoryData<string> InLogOrSnapshot => [.. VersionEdit.All.Keys.Where(what => VersionEdit.All[what].Pattern[0] == '*')];

    public static TheoryData<string> InBackup => [.. VersionEdit.All.Keys.Where(what => VersionEdit.All[what].Pattern == "*.snap")];

    [Theory]
    [MemberData(nameof(InDataDirectory))]
    public async Task A_node_and_the_offline_commands_refuse_a_newer_format(string what)
    {
        using var example = new Example("88709988/cluster");
        var (edit, config, directory) = (VersionEdit.All[what], example.GetConfig("n4"), example.GetOptions("n4").DataDirectory);
        var path = edit.Apply(directory, withChecksums: true);
        AddTracesOfACrash(directory);
        var before = ReadFiles(example);
        await using var nodes = new ExampleNodes(example);

        ShouldSayNewer((await Should.ThrowAsync<NewerFormatException>(() => nodes.StartAsync("n4"))).Message, path, edit);
        foreach (var command in (string[])["solo", "recover", "reset"])
            ShouldSayNewer(await Aq.ShouldFailAsync(command, "-c", config, "--yes"), path, edit);

        ReadFiles(example).ShouldBe(before);
    }

    [Theory]
    [MemberData(nameof(InDataDirectory))]
    public async Task A_node_reports_a_damaged_version_as_damage(string what)
    {
        using var example = new Example("88709988/cluster");
        var path = VersionEdit.All[what].Apply(example.GetOptions("n4").DataDirectory, withChecksums: false);
        await using var nodes = new ExampleNodes(example);

        var damage = await Should.ThrowAsync<StorageDamagedException>(() => nodes.StartAsync("n4"));

        damage.File.ShouldBe(path);
        damage.Message.ShouldContain("checksum");
    }

    [Theory]
    [MemberData(nameof(InLogOrSnapshot))]
    public async Task A_node_with_a_damaged_version_can_be_reset(string what)
    {
        using var example = new Example("88709988/cluster");
        var path = VersionEdit.All[what].Apply(example.GetOptions("n4").DataDirectory, withChecksums: false);

        await Aq.ShouldSucceedAsync("reset", "-c", example.GetConfig("n4"), "--yes");

        File.Exists(path).ShouldBeFalse();
    }

    [Theory]
    [MemberData(nameof(InBackup))]
    public async Task A_newer_backup_is_refused(string what)
    {
        using var example = new Example("88709988/backup");
        var (edit, config) = (VersionEdit.All[what], example.GetConfig("n1"));
        edit.Apply(example.Root, withChecksums: true);
        var before = ReadFiles(example);

        ShouldSayNewer(await Aq.ShouldFailAsync("snapshot", "status", example.Backup), example.Backup, edit);
        ShouldSayNewer(await Aq.ShouldFailAsync("snapshot", "restore", example.Backup, "-c", config), example.Backup, edit);

        ReadFiles(example).ShouldBe(before);
    }

    [Theory]
    [MemberData(nameof(InBackup))]
    public async Task A_backup_with_a_damaged_version_is_reported_as_damaged(string what)
    {
        using var example = new Example("88709988/backup");
        VersionEdit.All[what].Apply(example.Root, withChecksums: false);

        (await Aq.ShouldFailAsync("snapshot", "status", example.Backup)).ShouldContain("is corrupt");
        (await Aq.ShouldFailAsync("snapshot", "restore", example.Backup, "-c", example.GetConfig("n1"))).ShouldContain("is corrupt");
    }

    [Fact]
    public async Task A_log_with_a_higher_feature_level_is_refused()
    {
        using var example = new Example("0.2.0/log");
        var path = VersionEdit.FeatureLevel.Apply(example.GetOptions("n1").DataDirectory, withChecksums: true);
        var before = ReadFiles(example);
        await using var nodes = new ExampleNodes(example);

        var refusal = await Should.ThrowAsync<NewerFormatException>(() => nodes.StartAsync("n1"));

        ShouldSayNewer(refusal.Message, path, VersionEdit.FeatureLevel);
        ReadFiles(example).ShouldBe(before);
    }

    [Fact]
    public void A_newer_epoch_file_is_refused()
    {
        using var example = new Example("88709988/vote");
        var path = VersionEdit.All["epoch"].Apply(example.Root, withChecksums: true);
        var before = ReadFiles(example);

        ShouldSayNewer(Should.Throw<NewerFormatException>(() => OpenEpoch(path)).Message, path, VersionEdit.All["epoch"]);

        ReadFiles(example).ShouldBe(before);
    }

    [Fact]
    public void An_epoch_file_with_a_damaged_version_is_reported_as_damaged()
    {
        using var example = new Example("88709988/vote");
        var path = VersionEdit.All["epoch"].Apply(example.Root, withChecksums: false);

        Should.Throw<DataDirectoryException>(() => OpenEpoch(path)).Message.ShouldContain("is corrupt");
    }

    private static void OpenEpoch(string path) =>
        EpochFile.Open(new LocalFileSystem(), Path.GetDirectoryName(path)!, VotingStartup.GetClusterId("example")).Dispose();

    private static void ShouldSayNewer(string message, string path, VersionEdit edit)
    {
        message.ShouldContain(path);
        message.ShouldContain(Newer);
        message.ShouldContain(edit.Problem);
        message.ShouldContain("Use that version or a later one");
        message.ShouldNotContain("damage");
        message.ShouldNotContain("corrupt");
    }

    /// <summary>Adds what a normal start would remove: a torn write, temporary files, and the files of an unfinished era.</summary>
    private static void AddTracesOfACrash(string directory)
    {
        File.AppendAllText(Directory.GetFiles(Path.Combine(directory, "log")).Order(StringComparer.Ordinal).Last(), "torn");
        Directory.CreateDirectory(Path.Combine(directory, "log-1"));
        foreach (var name in (string[])["log/a.tmp", "snapshots/a.tmp", "log-1/0000000000000001.wal"])
            File.WriteAllText(Path.Combine(directory, name), "incomplete");
    }

    // The file "holder" contains the id of the last process that locked the directory.
    private static string[] ReadFiles(Example example) =>
    [
        .. example.Files.Where(path => Path.GetFileName(path) != "holder")
            .Select(path => $"{path} {Crc32C.Append(0, File.ReadAllBytes(path)):x8}"),
    ];
}
