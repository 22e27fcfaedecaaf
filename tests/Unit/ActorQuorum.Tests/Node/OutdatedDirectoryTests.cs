using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.Node;

/// <summary>A member starts from a data directory that the cluster cannot use. It must copy the leader's data and vote again.</summary>
public sealed class OutdatedDirectoryTests : IAsyncLifetime, IDisposable
{
    private readonly DiskCluster _cluster = new(3);
    private readonly RecordingLoggers _leaderLog = new();
    private readonly RecordingLoggers _log = new();

    private QuorumNode Leader => _cluster["n1"];

    private string DataDirectory => _cluster.Options("n3").DataDirectory;

    public async Task InitializeAsync()
    {
        // Only the same leader remembers what a follower has acknowledged, so n1 must stay the leader on a busy machine too.
        await _cluster.StartAsync("n1", change: WithTimeout(TimeSpan.FromSeconds(5)), loggers: _leaderLog);
        foreach (var name in new[] { "n2", "n3" }) await _cluster.StartAsync(name, change: WithTimeout(TimeSpan.FromMinutes(10)));
        await _cluster.LeaderAsync();
        await PutEverywhereAsync("old");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose()
    {
        _leaderLog.Dispose();
        _log.Dispose();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_directory_that_the_cluster_has_replaced_is_replaced_again()
    {
        await _cluster.StopAsync("n3");
        Directory.Move(DataDirectory, DataDirectory + ".old");
        await _cluster.StartAsync("n3");
        await PutEverywhereAsync("new");
        await _cluster.StopAsync("n3");
        Directory.Delete(DataDirectory, recursive: true);
        Directory.Move(DataDirectory + ".old", DataDirectory);

        await ShouldHealAsync("The cluster ignores the data directory of n3");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_new_directory_is_accepted_although_the_clock_was_far_ahead_before()
    {
        await _cluster.StopAsync("n3");
        var future = new Incarnations(TimeProvider.System);
        future.Exceed((ulong)DateTimeOffset.UtcNow.AddYears(30).ToUnixTimeMilliseconds() << 22);
        using (var store = OfflineNodeStore.Open(new LocalFileSystem(), _cluster.Options("n3"))) store.Reset(future.Next);
        await _cluster.StartAsync("n3");
        await PutEverywhereAsync("new");
        await _cluster.StopAsync("n3");
        Directory.Delete(DataDirectory, recursive: true);

        await ShouldHealAsync("The cluster ignores the data directory of n3");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_older_copy_that_goes_undetected_is_treated_like_a_lost_disk()
    {
        await RestoreOlderFilesAsync();
        File.Delete(Path.Combine(DataDirectory, "origin"));

        await ShouldHealAsync("n3 has lost entries that it had acknowledged");
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task A_detected_copy_catches_up_and_keeps_its_directory()
    {
        await RestoreOlderFilesAsync();
        Skip.If(new FileInfo(Path.Combine(DataDirectory, "origin")).Length == 0, "The file system has no creation times.");

        await _cluster.StartAsync("n3", loggers: _log);
        await Eventually.ShouldBeAsync(() => !File.Exists(Path.Combine(DataDirectory, "copied")), "n3 has caught up");
        await _cluster.StopAsync("n2");
        await PutEverywhereAsync("n3 counts for the quorum");

        _log.Has("n3 deleted its data").ShouldBeFalse();
    }

    private async Task RestoreOlderFilesAsync()
    {
        await _cluster.StopAsync("n3");
        var copy = Directory.GetFiles(DataDirectory, "*", SearchOption.AllDirectories).ToDictionary(path => path, File.ReadAllBytes);
        await _cluster.StartAsync("n3");
        await PutEverywhereAsync("new");
        await Eventually.ShouldBeAsync(
            async () => (await Leader.InspectAsync()).Followers.All(follower => follower.MatchIndex == Leader.Status.LastIndex),
            "the leader has the acknowledgement");
        await _cluster.StopAsync("n3");
        foreach (var (path, bytes) in copy) await File.WriteAllBytesAsync(path, bytes);
    }

    private static Func<NodeOptions, NodeOptions> WithTimeout(TimeSpan timeout) =>
        options => options with { Election = options.Election with { Timeout = timeout } };

    private async Task PutEverywhereAsync(string value)
    {
        var revision = await Leader.Store.PutAsync("key", value).InTime();
        await Eventually.ShouldBeAsync(
            () => _cluster.Nodes.All(node => node.Status is { CanVote: true } status && status.Revision == revision), "all nodes have it");
    }

    private async Task ShouldHealAsync(string problem)
    {
        await _cluster.StartAsync("n3", loggers: _log);
        await Eventually.ShouldBeAsync(() => _log.Has("n3 deleted its data"), "n3 replaces its directory");
        await PutEverywhereAsync("healed");
        _leaderLog.Lines.Count(line => line.Contains(problem)).ShouldBe(1);
        _log.Has(problem).ShouldBeTrue();

        await _cluster.StopAsync("n2");
        await PutEverywhereAsync("n3 counts for the quorum");
    }
}
