using System.Globalization;
using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;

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

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recovery_is_rejected_while_the_cluster_has_a_quorum(bool isRunning)
    {
        var node = await Cluster.LeaderAsync();
        if (!isRunning) await node.KillAsync();

        var recovery = await RecoverAsync(node);

        (recovery.ExitCode, recovery.Errors.Contains("still has a quorum")).ShouldBe((1, true), recovery.ToString());
    }

    [Fact]
    public async Task A_second_recovery_does_not_start_beside_the_first_but_stops_it_later_if_the_first_was_down()
    {
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        foreach (var node in new[] { N1, N2 }) (await RecoverAsync(node)).Output.ShouldContain("is a replacement");
        N1.Start();
        await N1.WriteAsync("key", "first");

        (await CliProcess.RunAsync(N2.Start())).Errors.ShouldContain("has not replaced any cluster yet");
        (await RecoverAsync(N3)).Errors.ShouldContain("still has a quorum");
        await N1.KillAsync();
        N2.Start();
        await N2.WriteAsync("key", "second");

        await ShouldStopAsync(N1.Start());
    }

    [Fact]
    public async Task A_majority_that_returns_before_the_first_start_of_the_recovered_node_is_kept()
    {
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        (await RecoverAsync(N1)).ExitCode.ShouldBe(0);
        N2.Start();
        N3.Start();
        await N2.WriteAsync("key", "new");

        (await CliProcess.RunAsync(N1.Start())).Errors.ShouldContain("has not replaced any cluster yet");

        await CliProcess.SucceedAsync("reset", "-c", N1.ConfigFile, "--yes");
        StartWithJoin(N1, N2);
        (await N1.ReadAsync("key")).ShouldBe("new");
    }

    [Fact]
    public async Task Old_members_stop_when_the_recovered_node_returns_and_stay_stopped_until_one_of_them_is_recovered()
    {
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        (await RecoverAsync(N1)).ExitCode.ShouldBe(0);
        N1.Start();
        await N1.WriteAsync("key", "new");
        var token = (await N1.StatusAsync())!.Header.Revision;
        await N1.KillAsync();
        RealNode[] old = [N2, N3];
        foreach (var node in old) node.Start();
        await N2.ReadAsync("key");

        N1.Start();

        foreach (var node in old) await ShouldStopAsync(node.Process!);
        await N1.KillAsync();
        await ShouldStopAsync(N2.Start());
        (await RecoverAsync(N2)).ExitCode.ShouldBe(0);
        N2.Start();
        (await N2.ReadAsync("key")).ShouldBe("old");
        (await N2.StatusAsync())!.Header.Revision.ShouldBeGreaterThan(token);
        await ShouldStopAsync(N1.Start());
    }

    [Fact]
    public async Task A_running_node_is_recovered_and_a_stopped_old_member_joins_it_after_a_reset()
    {
        await N2.KillAsync();
        await N3.KillAsync();

        (await RecoverAsync(N1)).Output.ShouldContain("is a replacement");
        await CliProcess.SucceedAsync("put", "key", "new", "--endpoints", Cluster.Endpoints, "--timeout", "60s");
        await ShouldStopAsync(N2.Start());
        await CliProcess.SucceedAsync("reset", "-c", N2.ConfigFile, "--yes");
        await N1.ChangeMembersAsync("add", N2.MemberArgument);
        StartWithJoin(N2, N1);

        (await N2.ReadAsync("key")).ShouldBe("new");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_solo_without_a_quorum_is_a_fork_until_it_is_made_a_replacement(bool isRunning)
    {
        await N2.KillAsync();
        await N3.KillAsync();
        if (!isRunning) await N1.KillAsync();
        (await CliProcess.SucceedAsync("solo", "-c", N1.ConfigFile, "--yes")).Output.ShouldContain("is a fork");
        if (!isRunning) N1.Start();
        await N1.WriteAsync("key", "fork");
        (await CliProcess.RunAsync("put", "key", "lost", "--endpoints", Cluster.Endpoints, "--timeout", "5s")).ExitCode.ShouldNotBe(0);
        (await RecoverAsync(N1)).Output.ShouldContain("is a fork");
        N2.Start();
        N3.Start();
        (await N2.ReadAsync("key")).ShouldBe("old");
        (await RecoverAsync(N1, "--replace")).Errors.ShouldContain("still has a quorum");
        await N3.KillAsync();
        await N2.Process!.WaitForOutputAsync("has had no leader");

        (await RecoverAsync(N1, "--replace")).Output.ShouldContain("is a replacement");

        await ShouldStopAsync(N2.Process);
        (await CliProcess.SucceedAsync("get", "key", "--endpoints", Cluster.Endpoints, "--timeout", "60s")).Output.ShouldContain("fork");
    }

    [Fact]
    public async Task A_restore_beside_a_quorum_needs_the_drill_option_and_then_stops_nobody()
    {
        var backup = Path.Combine(Cluster.Folder, "backup.snap");
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", N1.ClientAddress);
        await N3.KillAsync();
        Directory.Delete(N3.DataDirectory, recursive: true);

        (await CliProcess.RunAsync("snapshot", "restore", backup, "-c", N3.ConfigFile)).Errors.ShouldContain("add --drill");
        Directory.Exists(N3.DataDirectory).ShouldBeFalse();
        (await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", N3.ConfigFile, "--drill")).Output.ShouldContain("is a fork");
        N3.Start();
        await N3.WriteAsync("key", "drill");
        foreach (var node in new[] { N1, N2 }) await node.KillAsync();
        foreach (var node in new[] { N1, N2 }) StartWithJoin(node, N3);

        (await N1.ReadAsync("key")).ShouldBe("old");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_under_another_name_replaces_the_cluster_only_with_the_replace_option(bool replaces)
    {
        var (backup, config) = (Path.Combine(Cluster.Folder, "backup.snap"), Path.Combine(Cluster.Folder, "renamed.conf"));
        await CliProcess.SucceedAsync("snapshot", "save", backup, "--endpoints", N1.ClientAddress);
        foreach (var node in Cluster.Nodes) await node.KillAsync();
        var data = Path.Combine(Cluster.Folder, "renamed");
        await File.WriteAllTextAsync(config, $$"""
            actorquorum {
              node { name = renamed, data-dir = {{JsonValue.Create(data).ToJsonString()}} }
              cluster.id = renamed
              cluster.members.renamed { peer = "{{N1.PeerAddress}}", client = "{{N1.ClientAddress}}" }
            }
            """);
        await CliProcess.SucceedAsync(["snapshot", "restore", backup, "-c", config, .. replaces ? ["--replace"] : (string[])[]]);
        await using var renamed = new RealNode
        {
            Name = "renamed", ClientAddress = N1.ClientAddress, PeerAddress = N1.PeerAddress, ConfigFile = config, DataDirectory = data,
        };
        renamed.Start();
        await renamed.WriteAsync("key", "new");

        N2.Start();
        N3.Start();

        if (replaces) await ShouldStopAsync(N2.Process!);
        else (await N2.ReadAsync("key")).ShouldBe("old");
    }

    [Fact]
    public async Task A_recovered_cluster_at_a_stale_join_address_does_not_keep_a_member_from_starting()
    {
        await N3.KillAsync();
        await N1.ReadAsync("key");
        await CliProcess.SucceedAsync("member", "remove", "n3", "--endpoints", N1.ClientAddress);
        await N1.WaitForVotersAsync(2);
        await N1.KillAsync();
        await N2.KillAsync();
        (await RecoverAsync(N3)).ExitCode.ShouldBe(0);
        N3.Start();
        await N3.WriteAsync("key", "stray");

        foreach (var node in new[] { N1, N2 }) StartWithJoin(node, N3);

        (await N1.ReadAsync("key")).ShouldBe("old");
    }

    private static async Task ShouldStopAsync(CliProcess node) =>
        (await CliProcess.RunAsync(node)).Errors.ShouldContain("has replaced its cluster");

    private static CliProcess StartWithJoin(RealNode node, RealNode target) => node.Start("--set", $"cluster.join={target.ClientAddress}");

    private static Task<CliProcess> RecoverAsync(RealNode node, params string[] options) =>
        CliProcess.RunAsync(["recover", "-c", node.ConfigFile, "--yes", .. options]);
}
