using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Tools;

public sealed class DoctorTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task One_endpoint_is_enough_to_find_a_full_store_and_a_stopped_member()
    {
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader);
        var (asked, full, stopped) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        full.Start("--set", "storage.disk-quota=1MiB");
        await cluster.StartAsync();
        await asked.PutAsync("large", new string('x', 1_000_000));
        await Poll.UntilAsync("n1 hears of n2's store", async () => await asked.StatusAsync() is { Problems.Count: > 0 });
        const string Warning = "The store of n2 uses 95% of its disk quota. Delete keys, or raise storage.disk-quota on all members.";
        (await RunAsync("status", asked.ClientAddress)).Output.ShouldEndWith($"warning (store-near-disk-quota): {Warning}");
        (await RunAsync("health", asked.ClientAddress)).Output.ShouldEndWith(Warning);
        await stopped.WaitForStartupAsync();
        await stopped.KillAsync();

        var doctor = await RunAsync("doctor", asked.ClientAddress);

        doctor.ExitCode.ShouldBe(1, doctor.ToString());
        doctor.Output.ShouldStartWith("failed   members         2 of 3 respond");
        doctor.Output.ShouldContain($"members: n3 does not respond at {stopped.ClientAddress}");
        doctor.Output.ShouldContain("disk room: The store of n2 uses 95% of its disk quota.");
        doctor.Output.ShouldContain("ok       clocks          n1 ");
    }

    [SkippableFact]
    public async Task A_healthy_etcd_passes_and_the_output_says_what_was_not_checked()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await etcd.StartAsync();

        var doctor = await RunAsync("doctor", etcd.ClientAddress, "-o", "json");

        doctor.ExitCode.ShouldBe(0, doctor.ToString());
        var clocks = JsonNode.Parse(doctor.Output)!.AsArray().Single(check => (string?)check!["check"] == "clocks")!;
        ((string?)clocks["result"]).ShouldBe("skipped");
        ((string?)clocks["not_checked"]![0]).ShouldStartWith("real (etcd 3.");
    }

    private static Task<CliProcess> RunAsync(string command, string endpoint, params string[] options) =>
        CliProcess.RunAsync([command, "--endpoints", endpoint, .. options]);
}
