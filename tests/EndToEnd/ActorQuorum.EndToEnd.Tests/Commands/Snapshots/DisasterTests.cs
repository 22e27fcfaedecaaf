using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Follows the steps in docs/operate/recovery.md for recovering from a lost majority.</summary>
[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class DisasterTests
{
    [Fact]
    public async Task A_cluster_that_lost_its_majority_is_rebuilt_from_the_remaining_node()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        await cluster.Nodes[0].WriteAsync("before", "1");
        var survivor = await cluster.LeaderAsync();
        var other = cluster.Nodes.First(node => node != survivor);
        foreach (var node in cluster.Nodes) await node.KillAsync();

        var recover = await CliProcess.SucceedAsync("recover", "-c", survivor.ConfigFile, "--yes");
        recover.Output.ShouldContain("uncertain");
        recover.Output.ShouldContain("now forms cluster ");
        survivor.Start();
        await survivor.WriteAsync("alone", "1");
        await survivor.ChangeMembersAsync("add", other.MemberArgument);
        var joinWithoutReset = await CliProcess.RunAsync("run", "-c", other.ConfigFile, "--join", survivor.ClientAddress);
        (joinWithoutReset.ExitCode, joinWithoutReset.Errors.Contains("aq reset", StringComparison.Ordinal))
            .ShouldBe((1, true), joinWithoutReset.ToString());
        await CliProcess.SucceedAsync("reset", "-c", other.ConfigFile, "--yes");

        // Without --join, a reset node waits and prints what to do.
        other.Start();
        await other.Process!.WaitForOutputAsync("was reset: it is waiting to rejoin its cluster");
        await other.KillAsync();
        other.Start("--join", survivor.ClientAddress);
        await survivor.WaitForVotersAsync(2);
        (await other.ReadAsync("alone")).ShouldBe("1");
        (await other.GetAsync("before", serializable: true)).ShouldBe("1");

        // Writes need both voters. The restarted node does not need --join again.
        await other.KillAsync();
        other.Start();
        await other.WriteAsync("after", "1");
        (await survivor.ReadAsync("after")).ShouldBe("1");
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task A_reset_founder_does_not_form_a_second_cluster()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var founder = cluster.Nodes[0];
        await founder.PutAsync("before", "1");
        for (var joined = 0; joined < 2; joined++)
        {
            var newcomer = cluster.CreateNewcomer();
            await founder.ChangeMembersAsync("add", newcomer.MemberArgument);
            newcomer.Start("--join", founder.ClientAddress);
            await founder.WaitForVotersAsync(cluster.Nodes.Count);
        }

        foreach (var node in cluster.Nodes) await node.KillAsync();
        await CliProcess.SucceedAsync("reset", "-c", founder.ConfigFile, "--yes");
        founder.Start("--set", "limits.request-timeout=2s");
        await Should.ThrowAsync<CallFailedException>(() => founder.PutAsync("second", "1"));

        foreach (var node in cluster.Nodes.Skip(1)) node.Start();
        await cluster.Nodes[1].WriteAsync("meanwhile", "1");
        await founder.WaitForValueAsync("meanwhile", "1");
        (await founder.ReadAsync("before")).ShouldBe("1");
        (await founder.ReadAsync("second")).ShouldBeNull();
        await founder.WaitForVoteAsync();
        await cluster.Nodes[1].KillAsync();
        await founder.WriteAsync("with its vote", "1");
    }
}
