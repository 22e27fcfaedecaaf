using System.Collections.Concurrent;
using System.Text.Json;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Clusters;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Stores;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Follows docs/operate/upgrade.md with the real build of the last release.</summary>
public sealed class RollingUpgradeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int EntriesPerSnapshot = 60;
    private const string? ThisBuild = null;

    private Writers _writers = null!;
    private int _events;

    // Snapshots are so frequent that a restarted member needs one from the leader, which may run the other release.
    private RealCluster Cluster { get; } = new(3, $"actorquorum.snapshot {{ entries = {EntriesPerSnapshot}, trailing-entries = 10 }}");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public void The_last_release_has_the_previous_level() => Release.Last.Level.ShouldBe(FeatureLevel.Previous);

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_last_release_is_upgraded_by_a_recovery_only_when_its_members_are_stopped()
    {
        var (old, survivor) = (await Release.Last.BuildAsync(), Cluster.Nodes[0]);
        foreach (var node in Cluster.Nodes) node.Library = old;
        await Cluster.StartAsync();
        await survivor.WriteAsync("key", "old");
        await survivor.KillAsync();
        string[] recover = ["recover", "-c", survivor.ConfigFile, "--yes"];

        (await CliProcess.RunAsync(recover)).Errors.ShouldContain("still has a quorum");
        foreach (var node in Cluster.Nodes.Skip(1)) await node.KillAsync();

        (await CliProcess.SucceedAsync(recover)).Output.ShouldContain("is a replacement");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_last_release_is_upgraded_under_writes_events_a_lock_and_a_watch()
    {
        var old = await Release.Last.BuildAsync();
        var (n1, n2, n3) = (Cluster.Nodes[0], Cluster.Nodes[1], Cluster.Nodes[2]);
        foreach (var node in Cluster.Nodes) node.Library = old;
        await Cluster.StartAsync();
        using var client = new QuorumClient([.. Cluster.Nodes.Select(node => node.ClientAddress)]);
        await using var locks = new QuorumLocks(client.Store, new() { TimeToLive = TimeSpan.FromSeconds(60) });
        await using var otherLocks = new QuorumLocks(client.Store, new() { TimeToLive = TimeSpan.FromSeconds(60) });
        var held = await locks.AcquireAsync("job");
        var waiting = otherLocks.AcquireAsync("job");
        using CancellationTokenSource stopWriting = new(), stopWatching = new();
        ConcurrentQueue<StoreEntry> watched = [];
        var watching = WatchAsync(client.Store, watched, stopWatching.Token);

        // The writes of a few steps are enough for this build to write values to its files.
        var writing = (_writers = new(Cluster) { PaddedBytes = 4 << 10 }).RunAsync(3, stopWriting.Token);

        try
        {
            await LeadAsync(n3);
            await ReplaceAsync(n1, ThisBuild);
            await LeadAsync(n1);
            await ReplaceAsync(n2, ThisBuild);
            await ReplaceAsync(n3, old);
            (await GetLevelsAsync()).ShouldAllBe(level => level == FeatureLevel.Previous);

            // n1 goes back, although this build has led the cluster and written its snapshots and value files.
            n1.ValueFiles.ShouldNotBeEmpty();
            await ReplaceAsync(n1, old);
            await LeadAsync(n1);
            await ReplaceAsync(n3, ThisBuild);
            (await GetLevelsAsync()).ShouldAllBe(level => level == FeatureLevel.Previous);

            await ReplaceAsync(n1, ThisBuild);
            await WaitForCurrentLevelAsync();
            await WaitForWritesAsync();

            // From this level on, a snapshot can have a newer format.
            await ReplaceAsync(n2, ThisBuild);
        }
        finally
        {
            await stopWriting.CancelAsync();
            await writing;
        }

        output.WriteLine(_writers.ToString());
        (held.IsHeld, waiting.IsCompleted).ShouldBe((true, false));
        (await held.ReleaseAsync()).ShouldBeTrue();
        (await waiting.WaitAsync(TimeSpan.FromMinutes(2))).FencingToken.ShouldBeGreaterThan(held.FencingToken);
        await ShouldHaveAllWritesAsync(client.Store, watched, watching);
        var queries = new JournalQueries(client.Store, TestEvents.Keys, isLive: false);
        var events = await queries.ByTagAsync("t", 0).SelectMany(page => page).ToListAsync();
        events.Select(found => (int)found.Event.SequenceNr).ShouldBe(Enumerable.Range(1, _events));
        Epoch.GetMarker(events[^1].Offset).ShouldBeGreaterThan(Epoch.MaxRevisions, "the last event is appended");
        await stopWatching.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(watching);
    }

    /// <summary>Both releases have the same feature level, so the way back stays open after the upgrade.</summary>
    [Fact]
    [Trait("Length", "long")]
    public async Task The_previous_release_starts_on_the_data_of_this_one_and_joins_its_cluster()
    {
        var old = await Release.Last.BuildAsync();
        var (n1, n3) = (Cluster.Nodes[0], Cluster.Nodes[2]);
        await Cluster.StartAsync();
        await WaitForCurrentLevelAsync();
        await n1.WriteAsync("k", "v");

        await n3.KillAsync();
        n3.Library = old;
        await Cluster.StartAsync();
        await Poll.UntilAsync("n3 serves the key", async () => await n3.GetAsync("k") == "v", Cluster.Describe);

        var n4 = Cluster.CreateNewcomer();
        await n1.ReadAsync("k");
        await n1.ChangeMembersAsync("add", n4.MemberArgument);
        n4.Library = old;
        n4.Start("--join", n1.ClientAddress);
        await Poll.UntilAsync(
            "n4 is a voter", async () => await n4.GetAsync("k") == "v" && await n4.StatusAsync() is { IsLearner: false }, Cluster.Describe);
    }

    private static async Task WatchAsync(QuorumStore store, ConcurrentQueue<StoreEntry> watched, CancellationToken stop)
    {
        await foreach (var changes in store.WatchAsync(StoreRange.StartingWith("w/"), fromRevision: 1, stop))
            foreach (var change in changes.Changes)
                watched.Enqueue(change.Entry!);
    }

    /// <summary>Checks that all members have the acknowledged writes, and that the watch saw each stored write once, in order.</summary>
    private async Task ShouldHaveAllWritesAsync(QuorumStore store, ConcurrentQueue<StoreEntry> watched, Task watching)
    {
        // A write with an unknown outcome may still take effect, so compare only up to this revision.
        var stored = await store.RangeAsync(StoreRange.StartingWith("w/"), limit: int.MaxValue);
        string[] keys = [.. stored.Entries.OrderBy(entry => entry.ModRevision).Select(entry => entry.Key.ToString())];
        await Poll.UntilAsync("the watch has caught up", () => watched.Count >= keys.Length || watching.IsCompleted);
        watched.Where(entry => entry.ModRevision <= stored.Revision).Select(entry => entry.Key.ToString()).ShouldBe(keys);
        watched.Where(entry => entry.ModRevision <= stored.Revision).Select(entry => entry.Value)
            .ShouldBe(stored.Entries.OrderBy(entry => entry.ModRevision).Select(entry => entry.Value));
        foreach (var node in Cluster.Nodes)
        {
            var content = await Poll.GetAsync("a read succeeds", async () => await node.GetAllAsync("w/", serializable: false));
            _writers.Acknowledged.Where(write => content.GetValueOrDefault(write.Key) != write.Value).ShouldBeEmpty(node.Name);
            _writers.Refused.Keys.Where(content.ContainsKey).ShouldBeEmpty(node.Name);
        }
    }

    /// <summary>Stops a node with <c>q</c>, lets it fall behind, and starts it with another release.</summary>
    private async Task ReplaceAsync(RealNode node, string? library)
    {
        node.Process!.Type("q");
        (await node.Process.WaitForExitAsync()).ShouldBe(0, node.Process.ToString());
        await WaitForWritesAsync(2 * EntriesPerSnapshot);
        node.Library = library;
        node.Start();
        await node.ReadAsync("none");
        await WaitForWritesAsync();
        using var own = new QuorumClient(
            new QuorumClientOptions { Endpoints = [node.ClientAddress], RequestTimeout = TimeSpan.FromMinutes(1) });
        await TestEvents.StoreAsync(own.Store, TestEvents.Record("a", ++_events, "t", ""));
    }

    private async Task LeadAsync(RealNode node)
    {
        await Poll.UntilAsync($"{node.Name} leads", async () =>
        {
            var leader = await Cluster.LeaderAsync();
            try
            {
                if (leader != node && await node.StatusAsync() is { } status) await leader.MoveLeaderAsync(status.Header.MemberId);
            }
            catch (CallFailedException e) when (e.Failure == CallFailure.Rejected)
            {
                // An election can overtake the call. Any other refusal is a fault.
                e.Message.ShouldContain("etcdserver: not leader");
            }

            return leader == node;
        }, Cluster.Describe);
        await WaitForWritesAsync();
    }

    private Task WaitForWritesAsync(int count = EntriesPerSnapshot)
    {
        var target = _writers.Acknowledged.Count + count;
        return Poll.UntilAsync("writes succeed", () => _writers.Acknowledged.Count >= target, Cluster.Describe);
    }

    private Task WaitForCurrentLevelAsync() => Task.WhenAll(Cluster.Nodes.Select(node => Poll.UntilAsync(
        "the level has risen", async () => await node.StatusAsync() is { FeatureLevel: FeatureLevel.Current }, Cluster.Describe)));

    private Task<int[]> GetLevelsAsync() => Poll.GetAsync("all members report their level", async () =>
    {
        using var json = JsonDocument.Parse((await CliProcess.RunAsync("status", "-o", "json", "--endpoints", Cluster.Endpoints)).Output);
        JsonElement[] rows = [.. json.RootElement.EnumerateArray()];
        return rows.Any(row => row.TryGetProperty("error", out _))
            ? null
            : rows.Select(row => row.GetProperty("feature_level").GetInt32()).ToArray();
    });
}
