using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Files of a running node go away.</summary>
public sealed class VanishingFileTests : IAsyncLifetime
{
    private UncachedCluster Cluster { get; } = new(1);

    private string Root => Cluster.GetDirectory("n1");

    private string[] Segments => [.. Directory.GetFiles(Path.Combine(Root, "log")).Order(StringComparer.Ordinal)];

    public Task InitializeAsync() => Cluster.StartAllAsync(Quick);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [FactThat(Needs.UnprotectedFiles)]
    public async Task An_emptied_directory_takes_no_write_and_founds_noCluster_until_the_operator_agrees()
    {
        await Cluster["n1"].Store.PutAsync("a", "1").InTime();
        Directory.Delete(Path.Combine(Root, "log"), recursive: true);
        foreach (var path in Directory.GetFiles(Root).Where(path => Path.GetFileName(path) != "files-lost")) File.Delete(path);

        await Should.ThrowAsync<QuorumException>(() => Cluster["n1"].Store.PutAsync("b", "2").InTime());
        (await StopsAsync()).ShouldContain("restore a backup");

        var refusal = await Should.ThrowAsync<DataDirectoryException>(() => Cluster.StartAsync("n1", Quick));
        File.Delete(refusal.Message.Split("To start an empty cluster, delete ")[1].TrimEnd('.'));
        await Cluster.StartAsync("n1", Quick);
        (await Cluster.GetAsync("n1", "a")).ShouldBeNull();
    }

    [FactThat(Needs.UnprotectedFiles)]
    public async Task An_older_copy_of_the_segment_takes_no_write_and_does_not_start()
    {
        var older = Read(Segments[^1]);
        await Cluster["n1"].Store.PutAsync("a", "1").InTime();
        var newest = Read(Segments[^1]);
        await File.WriteAllBytesAsync($"{Root}.copy", older);
        File.Delete(Segments[^1]);
        File.Move($"{Root}.copy", Path.Combine(Root, "log", "0000000000000001.wal"));

        await Should.ThrowAsync<QuorumException>(() => Cluster["n1"].Store.PutAsync("b", "2").InTime());
        await StopsAsync();
        (await Should.ThrowAsync<DataDirectoryException>(() => Cluster.StartAsync("n1", Quick))).Message.ShouldContain("is older than");

        await File.WriteAllBytesAsync(Segments[^1], newest);
        await Cluster.StartAsync("n1", Quick);
        (await Cluster.GetAsync("n1", "a")).ShouldBe("1");
        Cluster.Loggers.Has("lost files of its data directory").ShouldBeTrue();
        File.Exists(Path.Combine(Root, "files-lost")).ShouldBeFalse();
    }

    [SkippableTheory]
    [InlineData("lock")]
    [InlineData("log/0000000000000001.wal")]
    public async Task An_idle_node_stops_without_its_lock_or_an_old_segment(string name)
    {
        Skip.If(name == "lock" && OperatingSystem.IsWindows(), "Windows does not let anyone delete the lock.");
        while (Segments.Length < 2) await Cluster["n1"].Store.PutAsync("a", new string('a', 40_000)).InTime();
        var path = Path.GetFullPath(name, Root);
        File.Delete(path);

        (await StopsAsync()).ShouldContain($"{path} is missing");
    }

    [Fact]
    public async Task A_lost_identity_and_a_lost_snapshot_are_written_again()
    {
        await Cluster.StopAsync("n1");
        await Cluster.StartAsync("n1", options => Quick(options) with { Snapshot = new() { Entries = 1, TrailingEntries = 0 } });
        var value = await Cluster.PutAsync("a");
        await Cluster.SnapshotAsync("n1");
        var (identity, index) = (Path.Combine(Root, IdentityFile.Name), Cluster["n1"].Status.AppliedIndex);
        File.Delete(identity);
        foreach (var path in Directory.GetFiles(Path.Combine(Root, "snapshots"), "*.snap")) File.Delete(path);

        await Eventually.ShouldBeAsync(() => File.Exists(identity) && Cluster.HasSnapshot("n1", index), "both are back");
        await Cluster.StopAsync("n1");
        await Cluster.StartAsync("n1", Quick);
        (await Cluster.GetAsync("n1", "a")).ShouldBe(value);
    }

    [FactThat(Needs.UnprotectedFiles)]
    public async Task A_deleted_value_file_is_written_again_from_the_log_and_its_older_values_are_reported()
    {
        await Cluster.PutAsync("old");
        await Cluster.ExportAsync("n1");
        var value = await Cluster.PutAsync("new");
        File.Delete(Directory.GetFiles(Path.Combine(Root, "values")).Single());

        await Eventually.ShouldBeAsync(() => Cluster["n1"].LostKeys.List().Exists(key => key.Name == "old"), "the loss is known");
        (await Cluster.GetAsync("n1", "new")).ShouldBe(value);
        value = await Cluster.PutAsync("later");
        (await Cluster.GetAsync("n1", "later")).ShouldBe(value);
    }

    private static NodeOptions Quick(NodeOptions options) => options with
    {
        Election = new() { Heartbeat = TimeSpan.FromMilliseconds(10), Timeout = TimeSpan.FromMilliseconds(100) },
        Log = options.Log with { SegmentSizeBytes = 64 << 10 },
    };

    private static byte[] Read(string path)
    {
        using var file = LocalFile.OpenRead(path);
        var bytes = new byte[file.Length];
        return bytes[..file.Read(0, bytes)];
    }

    private async Task<string> StopsAsync()
    {
        var failure = await Should.ThrowAsync<DataDirectoryException>(() => Cluster["n1"].Completion.InTime());
        await Cluster.StopAsync("n1");
        return failure.Message;
    }
}
