using System.Globalization;
using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;

namespace ActorQuorum.EndToEnd.Tests.Membership;

/// <summary>Mistakes in a recovery, with real processes.</summary>
[Trait("Length", "medium")]
public sealed class OperatorSlipTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(3);

    private RealNode N1 => Cluster.Nodes[0];

    private RealNode N2 => Cluster.Nodes[1];

    private RealNode N3 => Cluster.Nodes[2];

    public async Task InitializeAsync()
    {
        await Cluster.StartAsync();
        await N1.WriteAsync("key", "old");
        foreach (var node in Cluster.Nodes) await node.WaitForValueAsync("key", "old");
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task An_older_copy_of_a_directory_does_not_undo_a_write()
    {
        await N3.KillAsync();
        var copy = Directory.GetFiles(N3.DataDirectory, "*", SearchOption.AllDirectories).ToDictionary(path => path, File.ReadAllBytes);
        N3.Start();
        await N2.KillAsync();
        await N1.WriteAsync("key", "new");
        await N1.KillAsync();
        await N3.KillAsync();
        foreach (var (path, bytes) in copy) await File.WriteAllBytesAsync(path, bytes);

        N2.Start();
        await N3.Start().WaitForOutputAsync("is a copy");
        await N2.WaitForStartupAsync();
        (await CliProcess.RunAsync("get", "key", "--endpoints", N2.ClientAddress)).ExitCode.ShouldBe(3);
        N1.Start();

        (await N3.ReadAsync("key")).ShouldBe("new");
    }

    [Fact]
    public async Task Revisions_keep_rising_after_the_operator_confirms_older_copies()
    {
        RealNode[] restored = [N1, N2];
        foreach (var node in restored) await node.KillAsync();
        var backup = restored.SelectMany(node => Directory.GetFiles(node.DataDirectory, "*", SearchOption.AllDirectories))
            .ToDictionary(path => path, File.ReadAllBytes);
        foreach (var node in restored) node.Start();
        foreach (var node in restored) await node.WriteAsync("key", "lost");
        var token = await TakeTokenAsync();
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        foreach (var (path, bytes) in backup) await File.WriteAllBytesAsync(path, bytes);

        foreach (var process in new[] { N1.Start(), N2.Start() }) await process.WaitForOutputAsync("is a copy");
        foreach (var node in restored)
        {
            await node.KillAsync();
            File.Delete(Path.Combine(node.DataDirectory, "origin"));
            node.Start();
        }

        (await N1.ReadAsync("key")).ShouldBe("old");
        (await TakeTokenAsync()).ShouldBeGreaterThan(token);

        async Task<long> TakeTokenAsync()
        {
            var put = await CliProcess.SucceedAsync("put", "token", "taken", "--endpoints", N1.ClientAddress, "-w", "json");
            return long.Parse($"{JsonNode.Parse(put.Output)!["header"]!["revision"]}", CultureInfo.InvariantCulture);
        }
    }

    [Fact]
    public async Task A_second_recovery_is_refused_or_reported()
    {
        await N1.KillAsync();
        await N2.ReadAsync("key");
        (await RecoverAsync(N1)).Errors.ShouldContain("still has a quorum");
        await N2.KillAsync();
        await N3.KillAsync();
        foreach (var node in new[] { N1, N2 }) (await RecoverAsync(node)).ExitCode.ShouldBe(0);

        foreach (var process in new[] { N1.Start(), N2.Start() }) await process.WaitForOutputAsync("were both restored or recovered");

        (await RecoverAsync(N3)).Errors.ShouldContain("was already restored or recovered");
    }

    [Fact]
    public async Task A_recovered_node_starts_beside_old_members_but_they_stay_stopped_beside_it()
    {
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        (await RecoverAsync(N1)).ExitCode.ShouldBe(0);
        N2.Start();
        N3.Start();
        await N2.ReadAsync("key");

        await StartWithJoin(N1, N2).WaitForOutputAsync("counts n1 as a member");
        await N1.WriteAsync("key", "new");

        await N2.KillAsync();
        (await CliProcess.RunAsync(StartWithJoin(N2, N1))).Errors.ShouldContain("n2 cannot join: its data directory");
        await N1.KillAsync();
        (await CliProcess.RunAsync(StartWithJoin(N2, N1))).Errors.ShouldContain("both clusters could accept writes");

        File.Delete(Directory.GetFiles(N2.DataDirectory, "stopped-*").ShouldHaveSingleItem());
        StartWithJoin(N2, N1);
        (await N2.ReadAsync("key")).ShouldBe("old");
    }

    [Fact]
    public async Task A_recovered_peer_at_a_mere_join_address_stops_old_members_only_while_it_runs()
    {
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        (await RecoverAsync(N1)).ExitCode.ShouldBe(0);
        var address = FreePorts.Client(FreePorts.BasePort(), 1);
        await N1.Start("--set", $"cluster.members.n1.client={address}").WaitForOutputAsync("serving clients");
        await CliProcess.SucceedAsync("put", "key", "new", "--endpoints", address, "--timeout", "60s");

        var start = await CliProcess.RunAsync(N2.Start("--set", $"cluster.join={address}"));

        start.Errors.ShouldContain("n2 cannot join: its data directory");
        Directory.GetFiles(N2.DataDirectory, "stopped-*").ShouldBeEmpty();
        start.Errors.ShouldNotContain("move the data directory");
        await N1.KillAsync();
        foreach (var node in new[] { N2, N3 }) node.Start("--set", $"cluster.join={address}");
        (await N2.ReadAsync("key")).ShouldBe("old");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_under_a_new_name_at_an_address_of_a_peer_stops_old_members_while_it_runs(bool keepsClientAddress)
    {
        var folder = Path.GetDirectoryName(N1.ConfigFile)!;
        var (backup, config) = (Path.Combine(folder, "backup.snap"), Path.Combine(folder, "renamed.conf"));
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", N1.ClientAddress);
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        var free = FreePorts.Client(FreePorts.BasePort(), 1);
        var (peer, client) = keepsClientAddress ? (free, N1.ClientAddress) : (N1.PeerAddress, free);
        var data = Path.Combine(folder, "renamed");
        await File.WriteAllTextAsync(config, $$"""
            actorquorum {
              node { name = renamed, data-dir = {{JsonValue.Create(data).ToJsonString()}} }
              cluster.id = renamed
              cluster.members.renamed { peer = "{{peer}}", client = "{{client}}" }
            }
            """);
        await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", config);
        await using var renamed = new RealNode
        {
            Name = "renamed", ClientAddress = client, PeerAddress = peer, ConfigFile = config, DataDirectory = data,
        };
        renamed.Start();
        await renamed.WriteAsync("key", "new");

        var start = await CliProcess.RunAsync(StartWithJoin(N2, renamed));

        start.Errors.ShouldContain("n2 cannot join: its data directory");
        Directory.GetFiles(N2.DataDirectory, "stopped-*").ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_solo_without_a_quorum_is_a_recovery(bool isRunning)
    {
        await N2.KillAsync();
        await N3.KillAsync();
        if (!isRunning) await N1.KillAsync();
        await CliProcess.SucceedAsync("solo", "-c", N1.ConfigFile, "--yes");
        if (!isRunning) N1.Start();
        await N1.WriteAsync("key", "new");

        await N2.Start().WaitForOutputAsync("serving clients");
        var endpoints = $"{N2.ClientAddress},{N1.ClientAddress}";
        await CliProcess.SucceedAsync("put", "key", "newest", "--endpoints", endpoints, "--timeout", "20s");

        (await N1.ReadAsync("key")).ShouldBe("newest");
        (await CliProcess.RunAsync(StartWithJoin(N3, N1))).Errors.ShouldContain("n3 cannot join: its data directory");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_was_split_off_does_not_keep_the_others_from_starting(bool isRunning)
    {
        if (!isRunning) await N3.KillAsync();
        await N1.ReadAsync("key");
        await CliProcess.SucceedAsync("solo", "-c", N3.ConfigFile, "--yes");
        if (!isRunning) N3.Start();
        await N3.WriteAsync("key", "split");
        await N1.KillAsync();
        await N2.KillAsync();

        foreach (var node in new[] { N1, N2 }) await StartWithJoin(node, N3).WaitForOutputAsync("ignores cluster.join");

        (await N1.ReadAsync("key")).ShouldBe("old");
    }

    [Fact]
    public async Task A_solo_of_a_stopped_removed_member_is_no_recovery_although_its_cluster_is_down()
    {
        await CliProcess.SucceedAsync("member", "remove", "n3", "--endpoints", N1.ClientAddress);
        await N3.Process!.WaitForOutputAsync("was removed from the cluster.");
        foreach (var node in Cluster.Nodes) await node.KillAsync();

        var solo = await CliProcess.SucceedAsync("solo", "-c", N3.ConfigFile, "--yes");

        IsSplitOff(solo).ShouldBeTrue();
    }

    [Theory]
    [InlineData("removed", false)]
    [InlineData("removed", true)]
    [InlineData("replaced", false)]
    [InlineData("kept", false)]
    [InlineData("kept", true)]
    public async Task A_solo_asks_a_member_without_a_quorum_whether_it_was_removed_while_stopped(string fate, bool isRunning)
    {
        await N3.KillAsync();
        await N1.ReadAsync("key");
        if (fate != "kept") await N1.ChangeMembersAsync("remove", "n3");
        if (fate == "replaced") await N1.ChangeMembersAsync("add", $"n3={Cluster.CreateNewcomer().PeerAddress},{N3.ClientAddress}");
        await N1.WriteAsync("key", "new");
        await N2.KillAsync();
        await N1.KillAsync();

        // If it is still a member, a running n3 would form a quorum with n1.
        if (fate != "kept" || !isRunning) await N1.Start().WaitForOutputAsync("serving clients");
        if (isRunning) await N3.Start().WaitForOutputAsync("serving clients");

        var solo = await CliProcess.SucceedAsync("solo", "-c", N3.ConfigFile, "--yes");

        IsSplitOff(solo).ShouldBe(fate != "kept");
    }

    [Fact]
    public async Task A_solo_is_a_recovery_beside_a_member_that_has_only_missed_its_addition()
    {
        await N3.KillAsync();
        await N1.ReadAsync("key");
        var added = Cluster.CreateNewcomer();
        await N1.ChangeMembersAsync("add", added.MemberArgument);
        StartWithJoin(added, N1);
        await added.WaitForVotersAsync(4);
        foreach (var node in new[] { N1, N2, added }) await node.KillAsync();
        await N3.Start().WaitForOutputAsync("serving clients");

        var solo = await CliProcess.SucceedAsync("solo", "-c", added.ConfigFile, "--yes");

        IsSplitOff(solo).ShouldBeFalse();
    }

    [Fact]
    public async Task A_recovered_cluster_at_a_stale_join_address_does_not_keep_a_member_from_starting()
    {
        await N3.KillAsync();
        await N1.ReadAsync("key");
        await CliProcess.SucceedAsync("member", "remove", "n3", "--endpoints", N1.ClientAddress);
        await N1.KillAsync();
        await N2.KillAsync();
        (await RecoverAsync(N3)).ExitCode.ShouldBe(0);
        N3.Start();
        await N3.WriteAsync("key", "drill");

        foreach (var node in new[] { N1, N2 }) await StartWithJoin(node, N3).WaitForOutputAsync("ignores cluster.join");

        (await N1.ReadAsync("key")).ShouldBe("old");
    }

    private static bool IsSplitOff(CliProcess solo) => SoloClusterId.Matches(
        ulong.Parse(solo.Output.Split("now forms cluster ")[1][..16], NumberStyles.HexNumber, CultureInfo.InvariantCulture));

    private static CliProcess StartWithJoin(RealNode node, RealNode target) => node.Start("--set", $"cluster.join={target.ClientAddress}");

    private static Task<CliProcess> RecoverAsync(RealNode node) => CliProcess.RunAsync("recover", "-c", node.ConfigFile, "--yes");
}
