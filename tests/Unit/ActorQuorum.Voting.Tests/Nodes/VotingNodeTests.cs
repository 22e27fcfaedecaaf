using ActorQuorum.Configuration;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Voting.Tests.Nodes;

/// <summary>Nodes in this process find each other with datagrams on loopback.</summary>
public sealed class VotingNodeTests : IAsyncLifetime
{
    private readonly VotingNetwork _network = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _network.StopAsync();

    [TheoryThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [InlineData(NodeRuntime.Loop)]
    [InlineData(NodeRuntime.Pool)]
    [InlineData(NodeRuntime.Threads)]
    [Trait("Row", "QC-1")]
    public async Task Three_nodes_find_each_other_and_elect_the_oldest(NodeRuntime runtime)
    {
        var (a, b, c) = await StartThreeAsync(runtime);
        await VotingNetwork.UntilMasterAsync(a, b, c);
        a.Status.Connected.ShouldBe(["B", "C"]);
        a.Status.Epoch.ShouldBeGreaterThan(0);
        new[] { b.Status.Formation, c.Status.Formation }.ShouldAllBe(formation => formation == a.Status.Formation);
        await VotingNetwork.UntilAsync(() => _network.Loggers.Has("B set A as new master"), "B logs the new master");
        await VotingNetwork.UntilAsync(
            () => _network.Loggers.Has("to connected by handshake, 3 nodes connected now"), "a node logs that all three are connected");
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Row", "QC-12")]
    public async Task A_single_node_becomes_the_master_after_its_discovery_window()
    {
        var a = await _network.StartAsync(
            _network.CreateOptions("A") with { Election = new() { DiscoveryWindow = TimeSpan.FromHours(1) } });
        var b = await _network.StartAsync(_network.CreateOptions("B") with { ClusterName = "alone" });
        await VotingNetwork.UntilMasterAsync(b);
        a.Status.Role.ShouldBe(VotingRole.None);
        b.Status.Connected.ShouldBeEmpty();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-6")]
    [Trait("Row", "QC-8")]
    public async Task The_next_oldest_node_replaces_a_master_that_leaves()
    {
        var (a, b, c) = await StartThreeAsync();
        await VotingNetwork.UntilMasterAsync(a, b, c);
        var before = a.Status.Epoch;
        await a.LeaveAsync();
        a.Completion.IsCompletedSuccessfully.ShouldBeTrue();
        a.Status.Role.ShouldBe(VotingRole.None);
        await VotingNetwork.UntilMasterAsync(b, c);
        b.Status.Dispatched.ShouldBe(["A"]);
        b.Status.Lost.ShouldBeEmpty();
        b.Status.Epoch.ShouldBeGreaterThan(before);
        _network.Loggers.Has("A left gracefully").ShouldBeTrue();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-7")]
    public async Task A_killed_node_is_lost_until_a_node_with_its_name_returns()
    {
        var (a, b, c) = await StartThreeAsync();
        await VotingNetwork.UntilMasterAsync(a, b, c);
        await _network.UntilCountedAsync(3, b);

        await c.StopAsync();
        await VotingNetwork.UntilAsync(() => a.Status.Lost is ["C"], "A lost C");
        await VotingNetwork.UntilMasterAsync(a, b);
        var restarted = await _network.StartAsync("C");
        await VotingNetwork.UntilMasterAsync(a, b, restarted);
        await VotingNetwork.UntilAsync(() => a.Status.Lost.Count == 0 && a.Status.Connected is ["B", "C"], "C is back on another port");
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-5")]
    public async Task A_node_without_a_majority_stops_and_reports_why()
    {
        var (a, b, c) = await StartThreeAsync();
        await VotingNetwork.UntilMasterAsync(a, b, c);
        await Task.WhenAll(a.StopAsync(), b.StopAsync());
        var error = await Should.ThrowAsync<VotingEndedException>(() => c.Completion.WaitAsync(TimeSpan.FromMinutes(1)));
        error.End.ShouldBe(VotingEnd.NoMajority);
        c.Status.Role.ShouldBe(VotingRole.None);
        _network.Loggers.Has("C is dispatching").ShouldBeTrue();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-10")]
    public async Task A_second_node_with_the_same_name_is_refused_and_stops()
    {
        var a = await _network.StartAsync("A");
        await VotingNetwork.UntilMasterAsync(a);
        var second = await _network.StartAsync("A");
        var error = await Should.ThrowAsync<VotingEndedException>(() => second.Completion.WaitAsync(TimeSpan.FromMinutes(1)));
        error.End.ShouldBe(VotingEnd.NameTaken);
        error.Message.ShouldContain("name");
        a.Status.Role.ShouldBe(VotingRole.Master);
        a.Completion.IsCompleted.ShouldBeFalse();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-9")]
    public async Task Role_changes_start_with_the_current_role_and_complete_when_the_node_stops()
    {
        var a = await _network.StartAsync(_network.CreateSlowOptions("A"));
        var changes = CollectAsync(a);
        await a.RoleChanges().FirstAsync(change => change.Role == VotingRole.Master).AsTask().InTime();
        var late = CollectAsync(a);
        var (formation, epoch) = (a.Status.Formation, a.Status.Epoch);
        await a.LeaveAsync();
        (await changes).Select(change => (change.Previous, change.Role, change.Master)).ShouldBe(
        [
            (VotingRole.None, VotingRole.None, null), (VotingRole.None, VotingRole.Master, "A"), (VotingRole.Master, VotingRole.None, null),
        ]);
        (await late)[0].ShouldBe(new VotingRoleChange(VotingRole.Master, "A", formation, epoch, VotingRole.None));
        (await CollectAsync(a)).ShouldHaveSingleItem().Role.ShouldBe(VotingRole.None);
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Row", "QC-10")]
    public async Task A_busy_port_is_logged_and_the_next_free_one_is_used()
    {
        var a = await _network.StartAsync("A");
        var busy = GetPort(a);
        var b = await _network.StartAsync(_network.CreateOptions("B") with { Name = null, Port = busy });
        GetPort(b).ShouldBeGreaterThan(busy);
        b.Status.Name.ShouldBe($"{Environment.MachineName}:{GetPort(b)}");
        _network.Loggers.Has($"Port {busy} is in use").ShouldBeTrue();
        await Should.ThrowAsync<IOException>(
            () => _network.StartAsync(_network.CreateOptions("C") with { Port = busy, TakesNextFreePort = false }));
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-14")]
    public async Task The_epoch_survives_a_restart_and_its_directory_is_locked()
    {
        using var directory = ScratchFolder.InTemp();
        var options = _network.CreateOptions("A") with { DataDirectory = directory.Path };
        var a = await _network.StartAsync(options);
        await VotingNetwork.UntilMasterAsync(a);
        var before = a.Status.Epoch;
        (await Should.ThrowAsync<IOException>(() => _network.StartAsync(options with { Name = "B" }))).Message.ShouldContain("in use");
        await a.LeaveAsync();
        var restarted = await _network.StartAsync(options);
        await VotingNetwork.UntilMasterAsync(restarted);
        restarted.Status.Epoch.ShouldBeGreaterThan(before);
        await restarted.StopAsync();
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task A_failed_disk_stops_the_node_before_it_becomes_the_master()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The test deletes a locked directory, and broadcasts on the loopback interface.");
        var directory = Directory.CreateTempSubdirectory("actorquorum-epoch-");
        var a = await VotingNode.StartAsync(
            _network.CreateSlowOptions("A") with { DataDirectory = directory.FullName }, new RecordingLoggers());
        var changes = CollectAsync(a);
        directory.Delete(recursive: true);
        await Should.ThrowAsync<IOException>(() => a.Completion.WaitAsync(Eventually.Deadline));
        a.Completion.IsFaulted.ShouldBeTrue();
        (await changes).ShouldAllBe(change => change.Role == VotingRole.None);
        await a.DisposeAsync();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-14")]
    public async Task Metrics_report_datagrams_and_roles()
    {
        var a = await _network.StartAsync("A");
        var b = await _network.StartAsync("B");
        await VotingNetwork.UntilMasterAsync(a, b);
        await VotingNetwork.UntilAsync(() => GetMetric(a, "actorquorum.discovery.datagrams", "own") > 0, "its own datagrams are counted");
        GetMetric(a, "actorquorum.voting.master").ShouldBe(1);
        GetMetric(b, "actorquorum.voting.master").ShouldBe(0);
        GetMetric(a, "actorquorum.voting.connected").ShouldBe(1);
        GetMetric(a, "actorquorum.discovery.announcements").ShouldBeGreaterThan(0);
        GetMetric(a, "actorquorum.discovery.datagrams", "too-large").ShouldBe(0);
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Invalid_settings_are_refused_before_anything_is_opened()
    {
        var good = _network.CreateOptions("A");
        VotingNodeOptions[] bad =
        [
            good with { Port = -1 }, good with { Port = 65536 }, good with { BroadcastPort = 0 }, good with { BroadcastAddress = "::1" },
            good with { BroadcastAddress = "everybody" }, good with { FirstPause = TimeSpan.Zero }, good with { Name = "a\u0000b" },
            good with { Name = "half \ud83d" }, good with { FirstPause = TimeSpan.FromSeconds(9) },
            good with { Election = new() { Lost = TimeSpan.FromMilliseconds(500) } },
        ];
        foreach (var options in bad) await Should.ThrowAsync<ArgumentException>(() => _network.StartAsync(options), options.ToString());
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Names_can_be_long_and_use_any_alphabet()
    {
        string[] names = [new('ノ', 300), "узел 🙂", "نود"];
        var nodes = new List<VotingNode>();
        foreach (var name in names) nodes.Add(await _network.StartAsync(name));

        // Any node may win, because names break the tie between nodes that start in the same millisecond.
        await VotingNetwork.UntilAsync(
            () => nodes.All(node => node.Status is { Master: { } master, Connected.Count: 2 } && master == nodes[0].Status.Master),
            "all nodes agree on the master");
        await Should.ThrowAsync<ArgumentException>(() => _network.StartAsync(new string('x', 301)));
    }

    private static int GetPort(VotingNode node) =>
        int.Parse(node.Status.Address.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);

    private static double GetMetric(VotingNode node, string instrument, string? verdict = null)
    {
        using var reader = new MetricReader(node);
        return reader.Collect().Where(family => family.Name == instrument).SelectMany(family => family.Series)
            .Where(series => verdict is null || series.Tags.Any(tag => (string?)tag.Value == verdict)).Sum(series => series.Value);
    }

    private static async Task<List<VotingRoleChange>> CollectAsync(VotingNode node)
    {
        var changes = new List<VotingRoleChange>();
        await foreach (var change in node.RoleChanges()) changes.Add(change);
        return changes;
    }

    private async Task<(VotingNode A, VotingNode B, VotingNode C)> StartThreeAsync(NodeRuntime runtime = NodeRuntime.Loop)
    {
        var a = await StartNodeAsync("A");
        var b = await StartNodeAsync("B");
        return (a, b, await StartNodeAsync("C"));

        Task<VotingNode> StartNodeAsync(string name) => _network.StartAsync(_network.CreateOptions(name) with { Runtime = runtime });
    }
}
