using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform;

namespace ActorQuorum.EndToEnd.Tests.Values;

/// <summary>Follows the advice that <c>aq</c> prints about lost values.</summary>
public sealed class DiscardValuesTests
{
    [Theory]
    [InlineData("recover")]
    [InlineData("give-up")]
    [Trait("Length", "long")]
    public async Task The_advice_about_a_damaged_value_saves_the_other_keys(string command)
    {
        await using var cluster = new RealCluster(1, "actorquorum.storage.cache-size = 0");
        var node = cluster.Nodes[0];
        string[] endpoint = ["--endpoints", node.ClientAddress];
        string[] save = ["snapshot", "save", Path.Combine(cluster.Folder, "b.snap"), .. endpoint];
        await cluster.StartAsync();
        await Poll.UntilAsync("the level has risen", async () => await node.StatusAsync() is { FeatureLevel: FeatureLevel.Current });
        await node.PutAsync("lost key", new string('l', 500));
        await node.PutAsync("kept", new string('k', 500));
        (await CliProcess.RunAsync(save)).ExitCode.ShouldBe(0);
        File.Delete(save[2]);
        await node.KillAsync();
        var file = node.ValueFiles.Single().FullName;
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace('l', 'x'));

        if (command == "recover")
        {
            string[] recover = ["recover", "-c", node.ConfigFile, "--yes"];
            var flags = (await CliProcess.RunAsync(recover)).Errors.Split("by adding: ")[1].Trim();
            flags.ShouldBe("--give-up lost%20key");
            (await CliProcess.RunAsync([.. recover, .. flags.Split(' ')])).ExitCode.ShouldBe(0);
            await cluster.StartAsync();
        }
        else
        {
            await cluster.StartAsync();
            (await CliProcess.RunAsync(["get", "lost key", .. endpoint])).Errors.ShouldContain("aq give-up");
            (await CliProcess.RunAsync(save)).Errors.ShouldContain("a value on this member's disk is corrupt");
            (await CliProcess.RunAsync(["give-up", .. endpoint])).Output.ShouldContain("lost lost%20key (revision 2, its current value)");
            (await CliProcess.RunAsync(["give-up", "kept", .. endpoint])).ExitCode.ShouldBe(1);
            (await CliProcess.RunAsync(["give-up", "lost%20key", .. endpoint])).Output.ShouldContain("deleted lost%20key");
        }

        (await node.GetAsync("lost key"), await node.GetAsync("kept")).ShouldBe((null, new string('k', 500)));
        (await CliProcess.RunAsync(save)).ExitCode.ShouldBe(0);
    }
}
