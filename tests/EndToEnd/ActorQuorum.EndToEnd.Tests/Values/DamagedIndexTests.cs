using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform;

namespace ActorQuorum.EndToEnd.Tests.Values;

/// <summary>Follows the advice that <c>aq</c> prints about an index that no member can repair.</summary>
public sealed class DamagedIndexTests
{
    [Fact]
    [Trait("Length", "long")]
    public async Task The_advice_about_a_damaged_index_saves_the_other_keys()
    {
        await using var cluster = new RealCluster(1, "actorquorum.storage.index-memory = 64KiB");
        var node = cluster.Nodes[0];
        string[] endpoint = ["--endpoints", node.ClientAddress];
        string[] save = ["snapshot", "save", Path.Combine(cluster.Folder, "b.snap"), .. endpoint];
        string[] recover = ["recover", "-c", node.ConfigFile, "--yes"];
        await cluster.StartAsync();
        await Poll.UntilAsync("the level has risen", async () => await node.StatusAsync() is { FeatureLevel: FeatureLevel.Current });
        for (var i = 100; i < 400; i++) await node.PutAsync($"k{i}", $"the value of the key k{i}");
        (await CliProcess.RunAsync(save)).ExitCode.ShouldBe(0);
        File.Delete(save[2]);
        await node.KillAsync();
        Damage(node, "the value of the key k250"u8);

        await cluster.StartAsync();
        (await CliProcess.RunAsync(["get", "k250", .. endpoint])).Errors.ShouldContain("key index");
        await Poll.UntilAsync(
            "the doctor advises a recovery",
            async () => (await CliProcess.RunAsync(["doctor", .. endpoint])).Output.Contains("aq recover", StringComparison.Ordinal));
        await node.KillAsync();
        var refusal = await CliProcess.RunAsync(recover);
        refusal.Output.ShouldMatch(@"lost +keys after k\d+, before k\d+");
        refusal.Errors.ShouldContain("Nothing was changed");
        (await CliProcess.RunAsync([.. recover, refusal.Errors.Split("by adding: ")[1].Trim()])).ExitCode.ShouldBe(0);
        await cluster.StartAsync();

        (await node.GetAsync("k250"), await node.GetAsync("k100")).ShouldBe((null, "the value of the key k100"));
        (await CliProcess.RunAsync(save)).ExitCode.ShouldBe(0);
    }

    private static void Damage(RealNode node, ReadOnlySpan<byte> text)
    {
        foreach (var path in Directory.GetFiles(node.DataDirectory, "*.idx", SearchOption.AllDirectories))
        {
            var bytes = File.ReadAllBytes(path);
            var offset = bytes.AsSpan().IndexOf(text);
            if (offset < 0) continue;
            bytes[offset] ^= 1;
            File.WriteAllBytes(path, bytes);
        }
    }
}
