using ActorQuorum.Formats.Tests.Harness;

namespace ActorQuorum.Formats.Tests;

/// <summary>The large values of earlier builds move to value files, and the offline commands read those files.</summary>
public sealed class ValueFileTests
{
    private const string WithValueFiles = "0.6.0/values";

    public static TheoryData<string> WithLargeValues => Example.Named("snapshot", "backup");

    [Theory]
    [MemberData(nameof(WithLargeValues))]
    public async Task The_large_values_of_an_older_snapshot_move_to_value_files(string name)
    {
        using var example = new Example(name);
        await using var nodes = new ExampleNodes(example);
        if (File.Exists(example.Backup)) await Aq.ShouldSucceedAsync("snapshot", "restore", example.Backup, "-c", example.GetConfig("n1"));

        await nodes.StartAsync("n1");
        await nodes.StopAsync();

        FindValueFiles(example).Sum(path => new FileInfo(path).Length).ShouldBeGreaterThanOrEqualTo(30_000);
    }

    /// <summary>
    /// Members that different releases restore must get the same ID exactly if they get the same state. The state includes the
    /// feature level, so these IDs change with each new level. The cluster has another name than the backup, so it is a fork.
    /// </summary>
    [Theory]
    [InlineData("7681660/backup", "ffc34302da005010")]
    [InlineData("0.2.0/backup", "5d1ef2e1e4005010")]
    public async Task The_ID_of_a_restored_cluster_depends_only_on_its_members_and_its_state(string name, string id)
    {
        using var example = new Example(name);

        var output = await Aq.ShouldSucceedAsync(
            "snapshot", "restore", example.Backup, "--name", "a", "--data-dir", Path.Combine(example.Root, "a"),
            "--initial-cluster", "a=http://h:1,b=http://h:2");

        output.ShouldContain($"has the ID {id}");
    }

    [Theory]
    [InlineData("solo")]
    [InlineData("reset")]
    public async Task A_new_era_takes_over_or_deletes_the_old_value_files(string command)
    {
        using var example = new Example(WithValueFiles);
        await using var nodes = new ExampleNodes(example);

        await Aq.ShouldSucceedAsync(command, "-c", example.GetConfig("n1"), "--yes");

        FindValueFiles(example).Select(path => Path.GetFileName(Path.GetDirectoryName(path)))
            .ShouldBe(command == "solo" ? ["values-1"] : Array.Empty<string>());
        if (command == "reset") return;
        await nodes.StartAsync("n1");
        await nodes.ShouldContinueAsync("n1");
    }

    [Fact]
    public async Task The_snapshot_of_a_node_is_restored_with_its_value_files()
    {
        using var source = new Example(WithValueFiles);
        using var target = new Example(WithValueFiles);
        await using var nodes = new ExampleNodes(target);
        Directory.Delete(target.GetOptions("n1").DataDirectory, recursive: true);

        (await Aq.ShouldSucceedAsync("snapshot", "status", source.FindSnapshot("n1"))).ShouldContain("not a complete backup");
        await Aq.ShouldSucceedAsync("snapshot", "restore", source.FindSnapshot("n1"), "-c", target.GetConfig("n1"));

        await nodes.StartAsync("n1");
        await nodes.StopAsync();
        File.ReadAllText(FindValueFiles(target).Single()).Order().ShouldBe(new string('a', 3065) + new string('b', 3000));
    }

    [Theory]
    [InlineData(true, "lacks the large values")]
    [InlineData(false, "is missing or corrupt")]
    public async Task The_snapshot_of_a_node_is_refused_without_its_values(bool isMissing, string problem)
    {
        using var example = new Example(WithValueFiles);
        var (snapshot, values, target) = (example.FindSnapshot("n1"), FindValueFiles(example).Single(), Path.Combine(example.Root, "new"));
        if (isMissing) File.Delete(values);
        else File.WriteAllText(values, File.ReadAllText(values).Replace('b', 'x'));

        string[] errors =
        [
            await Aq.ShouldFailAsync("snapshot", "status", snapshot),
            await Aq.ShouldFailAsync("snapshot", "restore", snapshot, "--data-dir", target),
        ];

        errors.ShouldAllBe(error => error.Contains(problem) && error.Contains("aq snapshot save"));
        Path.Exists(target).ShouldBeFalse();
    }

    private static IEnumerable<string> FindValueFiles(Example example) => example.Files.Where(path => Path.GetExtension(path) == ".val");
}
