using ActorQuorum.Cli.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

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
        await PutManyAsync(cluster, 20);
        var file = Path.Combine(cluster.Folder, "backup.snap");

        (await CliProcess.SucceedAsync("snapshot", "save", file, "--endpoints", node.ClientAddress)).Output.ShouldContain("keys      20");
        if (!OperatingSystem.IsWindows())
        {
            string[] secrets = [file, .. Directory.GetFiles(node.DataDirectory, "*", SearchOption.AllDirectories)];
            secrets.ShouldContain(secret => secret.EndsWith(".snap", StringComparison.Ordinal) && secret != file);
            foreach (var secret in secrets) File.GetUnixFileMode(secret).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite, secret);
        }

        (await CliProcess.RunAsync("snapshot", "save", file, "--endpoints", node.ClientAddress)).Errors.ShouldContain("already exists");
        var status = await CliProcess.RunAsync("snapshot", "status", file, "-o", "json");
        status.Output.ShouldContain("\"totalKey\":20");

        (await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile, "--drill")).Errors
            .ShouldContain("in use by another process");
        await node.DisposeAsync();
        (await CliProcess.RunAsync("snapshot", "restore", file, "-c", node.ConfigFile)).Errors
            .ShouldContain("is already the data directory of a node");
        Directory.Move(node.DataDirectory, node.DataDirectory + ".lost");
        (await CliProcess.SucceedAsync("snapshot", "restore", file, "-c", node.ConfigFile)).Output.ShouldContain("a single-node cluster");

        await cluster.StartAsync();
        (await node.GetAsync("key19")).ShouldBe("value19");
        await node.PutAsync("more", "1");

        // A snapshot can also be saved during a corruption alarm.
        using var etcd = new EtcdClient([cluster.Endpoints], TimeSpan.FromMinutes(1));
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt };
        await etcd.CallAsync((endpoint, options) => endpoint.Maintenance.AlarmAsync(alarm, options), isWrite: true);
        (await CliProcess.RunAsync("put", "k", "v", "--endpoints", cluster.Endpoints)).Errors.ShouldContain("corrupt");
        await CliProcess.SucceedAsync("snapshot", "save", Path.Combine(cluster.Folder, "a.snap"), "--endpoints", cluster.Endpoints);
    }

    [SkippableFact]
    public async Task Etcdctl_saves_a_snapshot_of_a_running_node()
    {
        var etcdctl = CliProcess.Find("etcdctl");
        Skip.If(etcdctl is null, "etcdctl (Debian: etcd-client) is not installed.");
        await using var cluster = new RealCluster(1, Settings);
        await cluster.StartAsync();
        var node = cluster.Nodes[0];
        await node.PutAsync("k", "v");
        var file = Path.Combine(cluster.Folder, "etcdctl.snap");

        await CliProcess.StartProgram(etcdctl!, "--endpoints", node.ClientAddress, "snapshot", "save", file).ShouldSucceedAsync();
        (await CliProcess.RunAsync("snapshot", "status", file)).Output.ShouldContain("keys      1");
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task A_stopped_node_and_a_reset_node_catch_up_from_snapshots_and_the_last_node_continues_alone()
    {
        await using var cluster = new RealCluster(3, Settings);
        await cluster.StartAsync();
        var node = await cluster.FollowerAsync();
        await node.KillAsync();
        await PutManyAsync(cluster, 400);
        foreach (var other in cluster.Running) await other.Process!.WaitForOutputAsync("took a snapshot");
        await node.Start().WaitForOutputAsync("is installing a snapshot");
        await node.WaitForValueAsync("key399", "value399");

        await node.KillAsync();
        node.Start();
        (await node.ReadAsync("key0")).ShouldBe("value0");
        await node.WaitForValueAsync("key0", "value0");
        Directory.GetFiles(Path.Combine(node.DataDirectory, "snapshots")).Length.ShouldBe(1);

        (await CliProcess.RunAsync("reset", "-c", node.ConfigFile, "--yes")).Errors.ShouldContain("Stop the node and run `aq reset`");
        await node.KillAsync();
        var unconfirmed = CliProcess.Start("reset", "-c", node.ConfigFile);
        unconfirmed.CloseInput();
        (await CliProcess.RunAsync(unconfirmed)).Errors.ShouldContain("--yes");
        await CliProcess.SucceedAsync("reset", "-c", node.ConfigFile, "--yes");
        node.Start();
        await node.WaitForValueAsync("key399", "value399");

        var survivor = await cluster.LeaderAsync();
        foreach (var each in cluster.Nodes) await each.KillAsync();
        var solo = await CliProcess.SucceedAsync("solo", "-c", survivor.ConfigFile, "--yes");
        solo.Output.ShouldContain("uncertain");
        solo.Output.ShouldContain("now forms cluster ");
        survivor.Start();
        await survivor.WriteAsync("after", "1");
        (await survivor.GetAsync("key399")).ShouldBe("value399");
    }

    private static async Task PutManyAsync(RealCluster cluster, int puts)
    {
        using var client = new EtcdClient([.. cluster.Running.Select(node => node.ClientAddress)], TimeSpan.FromSeconds(60));
        for (var i = 0; i < puts; i++)
            await client.PutAsync(new() { Key = ByteString.CopyFromUtf8($"key{i}"), Value = ByteString.CopyFromUtf8($"value{i}") });
    }
}
