using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Formats.Tests;

/// <summary>The node and the offline commands accept and refuse the same data directories.</summary>
public sealed class DirectoryKindTests : IDisposable
{
    private static readonly string[] s_commands = ["solo", "recover", "reset"];

    private readonly Example _example = new("0.2.0/backup");

    private string Config => _example.GetConfig("n1");

    private string Data => _example.GetOptions("n1").DataDirectory;

    [Theory]
    [InlineData("")]
    [InlineData("lost+found/")]
    [InlineData(".DS_Store Thumbs.db desktop.ini .snapshot/ log/app.log snapshots/old.snap snapshots-1/.DS_Store log-1/Thumbs.db")]
    public async Task Other_files_are_ignored_and_kept(string paths)
    {
        var created = Create(Data, paths);

        await Aq.ShouldSucceedAsync("snapshot", "restore", _example.Backup, "-c", Config, "--data-dir", Data + Path.DirectorySeparatorChar);
        foreach (var command in s_commands) await Aq.ShouldSucceedAsync(command, "-c", Config, "--yes");

        created.ShouldAllBe(path => Path.Exists(path));
    }

    [Fact]
    public async Task A_symbolic_link_stays_a_link()
    {
        var target = Directory.CreateDirectory(Path.Combine(_example.Root, "volume")).FullName;
        Directory.CreateDirectory(Path.GetDirectoryName(Data)!);
        Directory.CreateSymbolicLink(Data, target);

        await Aq.ShouldSucceedAsync("snapshot", "restore", _example.Backup, "-c", Config);
        foreach (var command in s_commands) await Aq.ShouldSucceedAsync(command, "-c", Config, "--yes");

        new DirectoryInfo(Data).LinkTarget.ShouldBe(target);
        File.Exists(Path.Combine(target, "identity")).ShouldBeTrue();
    }

    [Theory]
    [InlineData("n1/member/snap/db")]
    [InlineData("n1/member/wal/")]
    [InlineData("n1/snap/db")]
    [InlineData("member/snap/db")]
    public async Task The_data_of_etcd_is_refused_with_the_way_to_import_it(string path)
    {
        Create(Path.GetDirectoryName(Data)!, path);
        var (config, before) = (Config, ListEverything());
        await using var nodes = new ExampleNodes(_example);

        List<string> messages = [(await Should.ThrowAsync<DataDirectoryException>(() => nodes.StartAsync("n1"))).Message];
        messages.Add(await Aq.ShouldFailAsync("snapshot", "restore", _example.Backup, "-c", config));
        foreach (var command in s_commands) messages.Add(await Aq.ShouldFailAsync(command, "-c", config, "--yes"));

        messages.ShouldAllBe(message => message.Contains("holds etcd's data") && message.Contains("aq snapshot restore"));
        ListEverything().ShouldBe(before);
    }

    [Fact]
    public async Task A_node_that_has_started_next_to_the_data_of_etcd_keeps_opening()
    {
        using var example = new Example("0.2.0/killed");
        Create(example.GetOptions("n1").DataDirectory, "member/snap/db member/wal/");
        await using var nodes = new ExampleNodes(example);

        await nodes.StartAsync("n1");

        await nodes.ShouldAnswerAsync(example.Answers);
    }

    public void Dispose() => _example.Dispose();

    private static string[] Create(string root, string paths)
    {
        Directory.CreateDirectory(root);
        string[] created = [.. paths.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(path => Path.Combine(root, path))];
        foreach (var path in created)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            if (!path.EndsWith('/')) File.WriteAllText(path, "not a node's");
        }

        return created;
    }

    private string[] ListEverything() =>
        [.. Directory.GetFileSystemEntries(_example.Root, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];
}
