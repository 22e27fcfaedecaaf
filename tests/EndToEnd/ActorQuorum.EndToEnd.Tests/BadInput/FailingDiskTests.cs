using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

/// <summary>A full or failing disk loses no acknowledged write.</summary>
public sealed class FailingDiskTests
{
    [Fact]
    public async Task A_node_with_a_nearly_full_disk_refuses_writes_like_etcd_and_answers_reads()
    {
        await using var cluster = new RealCluster(1);
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.PutAsync("kept", "value");
        await RestartAsync(cluster, "actorquorum.storage.reserve = 1TiB");

        var refused = await CliProcess.RunAsync("put", "more", "value", "--endpoints", cluster.Endpoints);

        refused.ExitCode.ShouldBe(1, refused.ToString());
        refused.Errors.ShouldContain("database space exceeded");
        refused.Errors.ShouldContain("disk is nearly full");
        refused.Errors.ShouldNotContain("\n");
        (await node.GetAsync("kept")).ShouldBe("value");
        await RestartAsync(cluster, "actorquorum.storage.reserve = 0B");

        // The NOSPACE alarm is stored in the log, so it survives the restart. It is cleared once the node detects free space.
        await Poll.UntilAsync(
            "the alarm is cleared",
            async () => !(await CliProcess.RunAsync("put", "more", "1", "--endpoints", cluster.Endpoints)).HasPrinted("space exceeded"));
        (await node.GetAsync("more")).ShouldBe("1");
    }

    [Fact]
    public async Task A_node_that_cannot_write_its_log_exits_with_code_1_and_keeps_all_acknowledged_writes()
    {
        await using var cluster = new RealCluster(1, "actorquorum.storage { segment-size = 64KiB, reserve = 0B }");
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.PutAsync("kept", "value");
        var (log, aside) = (Path.Combine(node.DataDirectory, "log"), Path.Combine(node.DataDirectory, "aside"));
        Directory.Move(log, aside);

        // The second write needs a new segment, which cannot be created because the log directory was moved.
        await Should.ThrowAsync<CallFailedException>(async () =>
        {
            for (var i = 0; i < 2; i++) await node.PutAsync($"large-{i}", new string('x', 100_000));
        });

        (await node.Process!.WaitForExitAsync()).ShouldBe(1, node.Process.ToString());
        node.Process.Errors.ShouldStartWith("aq: the node stopped after an error: ");
        node.Process.Errors.ShouldContain(log);
        node.Process.Errors.ShouldNotContain("\n");
        Directory.Move(aside, log);
        await cluster.StartAsync();
        (await node.GetAsync("kept")).ShouldBe("value");
    }

    private static async Task RestartAsync(RealCluster cluster, string setting)
    {
        var node = cluster.Nodes[0];
        node.Process!.Type("q");
        (await node.Process.WaitForExitAsync()).ShouldBe(0);
        await File.AppendAllTextAsync(Path.Combine(cluster.Folder, "cluster.conf"), setting + "\n");
        await cluster.StartAsync();
    }
}
