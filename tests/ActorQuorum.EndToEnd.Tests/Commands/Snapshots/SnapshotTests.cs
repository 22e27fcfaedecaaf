using ActorQuorum.Cli.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Backups of running nodes, and commands that change the data directories of stopped nodes.</summary>
[Trait("Row", "RP-8")]
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class SnapshotTests
{
    private const string Settings = "actorquorum.snapshot { entries = 50, trailing-entries = 5, size = 64KiB }";

    [Fact]
    public async Task A_backup_is_saved_shown_and_restored()
    {
        await using var cluster = new RealCluster(1, Settings);
        await cluster.StartAsync();
        var node = cluster.Nodes[0];
        for (var i = 0; i < 20; i++)
            (await CliProcess.RunAsync("put", $"key{i}", $"value{i}", "--endpoints", node.ClientAddress)).ExitCode.ShouldBe(0);
        var file = Path.Combine(cluster.Folder, "backup.snap");

        var saved = await CliProcess.RunAsync("snapshot", "save", file, "--endpoints", node.ClientAddress);
        saved.ExitCode.ShouldBe(0, saved.ToString());
        saved.Output.ShouldContain("keys      20");
        if (!OperatingSystem.IsWindows())
        {
            string[] secrets = [file, .. Directory.GetFiles(node.DataDirectory, "*", SearchOption.AllDirectories)];
            secrets.ShouldContain(secret => secret.EndsWith(".snap", StringComparison.Ordinal) && secret != file);
            foreach (var secret in secrets) File.GetUnixFileMode(secret).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite, secret);
        }

        (await CliProcess.RunAsync("snapshot", "save", file, "--endpoints", node.ClientAddress)).Errors.ShouldContain("already exists");
        var status = await CliProcess.RunAsync("snapshot", "status", file, "-o", "json");
        status.Output.ShouldContain("\"totalKey\":20");

        (await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile)).Errors.ShouldContain("in use by another process");
        await node.DisposeAsync();
        (await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile)).Errors
            .ShouldContain("is already the data directory of a node");
        Directory.Move(node.DataDirectory, node.DataDirectory + ".lost");
        var restored = await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile);
        restored.ExitCode.ShouldBe(0, restored.ToString());
        restored.Output.ShouldContain("a single-node cluster");

        node.Start();
        await cluster.LeaderAsync();
        (await CliProcess.RunAsync("get", "key19", "--endpoints", node.ClientAddress)).Output.ShouldContain("value19");
        (await CliProcess.RunAsync("put", "more", "1", "--endpoints", node.ClientAddress)).ExitCode.ShouldBe(0);
    }

    [Fact]
    public async Task Restore_has_no_confirmation_option() =>
        (await CliProcess.RunAsync("snapshot", "restore", "--help")).Output.ShouldNotContain("--yes");

    [Fact]
    public async Task A_snapshot_can_be_saved_during_a_corruption_alarm()
    {
        await using var cluster = new RealCluster(1, Settings);
        await cluster.StartAsync();
        using var etcd = new EtcdClient([cluster.Endpoints], TimeSpan.FromMinutes(1));
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt };
        await etcd.CallAsync((node, options) => node.Maintenance.AlarmAsync(alarm, options), isWrite: true);
        (await CliProcess.RunAsync("put", "k", "v", "--endpoints", cluster.Endpoints)).Errors.ShouldContain("corrupt");

        var saved = await CliProcess.RunAsync("snapshot", "save", Path.Combine(cluster.Folder, "a.snap"), "--endpoints", cluster.Endpoints);
        saved.ExitCode.ShouldBe(0, saved.ToString());
    }

    [Fact]
    public async Task A_damaged_backup_is_refused_without_changes()
    {
        await using var cluster = new RealCluster(1, Settings);
        await cluster.StartAsync();
        var node = cluster.Nodes[0];
        await CliProcess.RunAsync("put", "k", "v", "--endpoints", node.ClientAddress);
        var file = Path.Combine(cluster.Folder, "backup.snap");
        await CliProcess.RunAsync("snapshot", "save", file, "--endpoints", node.ClientAddress);
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[bytes.Length / 2] ^= 4;
        await File.WriteAllBytesAsync(file, bytes);

        var status = await CliProcess.RunAsync("snapshot", "status", file);
        (status.ExitCode, status.Errors.Contains("is damaged", StringComparison.Ordinal)).ShouldBe((1, true), status.ToString());
        var target = Path.Combine(cluster.Folder, "new");
        (await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile, "--data-dir", target)).ExitCode.ShouldBe(1);
        Directory.Exists(target).ShouldBeFalse();
    }

    [SkippableFact]
    public async Task Etcdctl_saves_a_snapshot_of_a_running_node()
    {
        var etcdctl = CliProcess.Find("etcdctl");
        Skip.If(etcdctl is null, "etcdctl (Debian: etcd-client) is not installed.");
        await using var cluster = new RealCluster(1, Settings);
        await cluster.StartAsync();
        var node = cluster.Nodes[0];
        await CliProcess.RunAsync("put", "k", "v", "--endpoints", node.ClientAddress);
        var file = Path.Combine(cluster.Folder, "etcdctl.snap");

        var saved = await CliProcess.RunAsync(
            CliProcess.StartProgram(etcdctl!, "--endpoints", node.ClientAddress, "snapshot", "save", file));
        saved.ExitCode.ShouldBe(0, saved.ToString());
        (await CliProcess.RunAsync("snapshot", "status", file)).Output.ShouldContain("keys      1");
    }

    [Fact]
    public async Task A_node_that_was_stopped_gets_a_snapshot_and_restarts_from_it()
    {
        await using var cluster = new RealCluster(3, Settings);
        await cluster.StartAsync();
        var follower = await cluster.FollowerAsync();
        await follower.DisposeAsync();
        await PutManyAsync(cluster, 400);
        await Eventually.HoldsAsync(
            "the other nodes have compacted their logs",
            () => cluster.Running.All(node => node.Process!.Output.Contains("took a snapshot", StringComparison.Ordinal)),
            cluster.Describe);
        follower.Start();
        await Eventually.HoldsAsync(
            "the follower has installed a snapshot",
            () => follower.Process!.Output.Contains("is installing a snapshot", StringComparison.Ordinal),
            cluster.Describe);
        await Eventually.HoldsAsync(
            "the follower has all keys",
            async () => (await CliProcess.RunAsync("get", "key399", "--endpoints", follower.ClientAddress)).Output
                .Contains("value399", StringComparison.Ordinal),
            cluster.Describe);

        await follower.DisposeAsync();
        follower.Start();
        await Eventually.HoldsAsync(
            "the follower has its keys after the restart",
            async () => (await CliProcess.RunAsync("get", "key0", "--endpoints", follower.ClientAddress)).Output
                .Contains("value0", StringComparison.Ordinal),
            cluster.Describe);
        Directory.GetFiles(Path.Combine(follower.DataDirectory, "snapshots")).Length.ShouldBe(1);
    }

    [Fact]
    public async Task A_reset_node_returns_as_a_new_member()
    {
        await using var cluster = new RealCluster(3, Settings);
        await cluster.StartAsync();
        await PutManyAsync(cluster, 30);
        var node = await cluster.FollowerAsync();
        (await CliProcess.RunAsync("reset", "-c", node.ConfigFile, "--yes")).Errors.ShouldContain("Stop the node and run `aq reset`");
        await node.DisposeAsync();
        var unconfirmed = CliProcess.Start("reset", "-c", node.ConfigFile);
        unconfirmed.CloseInput();
        (await CliProcess.RunAsync(unconfirmed)).Errors.ShouldContain("--yes");

        (await CliProcess.RunAsync("reset", "-c", node.ConfigFile, "--yes")).ExitCode.ShouldBe(0);
        node.Start();
        await Eventually.HoldsAsync(
            "the node has caught up",
            async () => (await CliProcess.RunAsync("get", "key29", "--endpoints", node.ClientAddress)).Output
                .Contains("value29", StringComparison.Ordinal),
            cluster.Describe);
    }

    [Theory]
    [InlineData("solo")]
    [InlineData("recover")]
    public async Task The_last_node_continues_alone_with_its_data(string verb)
    {
        await using var cluster = new RealCluster(3, Settings);
        await cluster.StartAsync();
        await PutManyAsync(cluster, 120);
        var survivor = await cluster.LeaderAsync();
        foreach (var node in cluster.Nodes) await node.DisposeAsync();

        var result = await CliProcess.RunAsync(verb, "-c", survivor.ConfigFile, "--yes");
        result.ExitCode.ShouldBe(0, result.ToString());
        result.Output.ShouldContain("uncertain");
        result.Output.ShouldContain("now forms cluster ");
        survivor.Start();
        await Eventually.HoldsAsync(
            "the node accepts writes on its own",
            async () => (await CliProcess.RunAsync("put", "after", "1", "--endpoints", survivor.ClientAddress)).ExitCode == 0,
            cluster.Describe);
        (await CliProcess.RunAsync("get", "key119", "--endpoints", survivor.ClientAddress)).Output.ShouldContain("value119");
    }

    private static async Task PutManyAsync(RealCluster cluster, int puts)
    {
        using var client = new Cli.Client.EtcdClient([.. cluster.Running.Select(node => node.ClientAddress)], TimeSpan.FromSeconds(60));
        for (var i = 0; i < puts; i++)
        {
            await client.PutAsync(new()
            {
                Key = Google.Protobuf.ByteString.CopyFromUtf8($"key{i}"), Value = Google.Protobuf.ByteString.CopyFromUtf8($"value{i}"),
            });
        }
    }
}
