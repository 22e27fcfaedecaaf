using ActorQuorum.EndToEnd.Tests.Deployment;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform;

namespace ActorQuorum.EndToEnd.Tests.Values;

public sealed class DamagedValueTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_member_serves_no_damaged_value_and_heals_from_the_others()
    {
        await using var cluster = new RealCluster(3, "actorquorum.storage { segment-size = 256KiB, cache-size = 0 }");
        var (n1, n2, n3) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        var values = new NumberedValues(count: 256, valueBytes: 8 << 10);
        await cluster.StartAsync();
        await Poll.UntilAsync("the level has risen", async () => await n3.StatusAsync() is { FeatureLevel: FeatureLevel.Current });
        await values.WriteAsync(n3);

        // A backup makes the member take a snapshot. Without one, its next start would write the values again from the log.
        (await SaveAsync(cluster, n3, "before")).ExitCode.ShouldBe(0);
        await n3.WriteAsync("only-in-the-log", "1");
        await n1.KillAsync();
        await n2.KillAsync();
        var files = n3.ValueFiles;
        var bytes = await File.ReadAllBytesAsync(files[0].FullName);
        for (var at = 0; at < bytes.Length; at += 20_000) bytes[at] ^= 1;
        using (var file = File.OpenHandle(files[0].FullName, access: FileAccess.Write, share: FileShare.ReadWrite | FileShare.Delete))
            await RandomAccess.WriteAsync(file, bytes, 0);

        // Alone, it can only say what is wrong.
        var get = await CliProcess.RunAsync(
            "get", NumberedValues.Prefix, "--prefix", "--serializable", "--endpoints", n3.ClientAddress, "--timeout", "20s");
        get.Errors.ShouldContain("values on this member's disk are corrupt", customMessage: get.ToString());
        await n3.KillAsync();
        files[1].Delete();
        var offline = await CliProcess.RunAsync(
            "snapshot", "save", Path.Combine(cluster.Folder, "offline.snap"), "--offline", "-c", n3.ConfigFile);
        offline.Errors.ShouldContain("Save the backup from another member", customMessage: offline.ToString());
        Directory.GetFiles(cluster.Folder, "offline*").ShouldBeEmpty();
        n3.Start("--set", "limits.request-timeout=3s");
        await n3.WaitForStartupAsync();
        var save = await SaveAsync(cluster, n3, "damaged");
        save.ExitCode.ShouldBe(3, save.ToString());

        await cluster.StartAsync();
        await values.VerifyAsync(n3);
        await Poll.UntilAsync(
            "the backup has no damaged value",
            async () => !(save = await SaveAsync(cluster, n3, "after")).HasPrinted("retry when the value is repaired"), cluster.Describe);
        save.ExitCode.ShouldBe(0, save.ToString());
        await n1.KillAsync();
        await n2.KillAsync();

        await values.VerifyAsync(n3, serializable: true);
        var page = await MetricsPage.ReadAsync(n3);
        page.Sum("actorquorum_values_healed_total").ShouldBeInRange(2, page.Sum("actorquorum_values_damaged_total"));
    }

    private static Task<CliProcess> SaveAsync(RealCluster cluster, RealNode node, string name) =>
        CliProcess.RunAsync("snapshot", "save", Path.Combine(cluster.Folder, $"{name}.snap"), "--endpoints", node.ClientAddress);
}
