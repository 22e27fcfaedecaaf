using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Voting;

/// <summary><c>aq run</c> with <c>election.protocol = constant</c>.</summary>
public sealed class ConfiguredVoteTests
{
    [SkippableFact]
    [Trait("Row", "QC-9")]
    public async Task A_configuration_file_can_select_the_constant_election()
    {
        using var scripts = new Scripts();
        using var folder = new ScratchFolder();
        await using var network = new VotingNetwork { HasExternalFirstNode = true };
        var config = folder.Write("a.conf", $$"""
            actorquorum {
              node { name = A, data-dir = "{{folder.Path}}/a" }
              cluster.id = quorum
              election { protocol = constant, constant { discovery-window = 700ms, lost = {{VotingNetwork.Lost}}, stop-acting = 2500ms } }
              discovery {
                listen = "127.0.0.1:{{network.Port(1)}}"
                address = "{{VotingNetwork.Broadcast}}"
                port = {{network.BroadcastPort}}
              }
              roles {
                on-leader = "{{scripts.Write("up", "$ACTORQUORUM_NODE $ACTORQUORUM_EPOCH")}}"
                on-follower = "{{scripts.Write("down", "$ACTORQUORUM_NODE", "sleep 1")}}"
              }
            }
            """);
        await using var process = CliProcess.Start("run", "-c", config);
        var a = new VotingMember("A", process);
        await a.WaitForMasterAsync("A");
        var b = network.Start("B", network.Port(2));
        await b.WaitForMasterAsync("A");
        await Poll.UntilAsync("on-leader has run", () => scripts.ReadLog().Length > 0, process.ToString);

        await a.LeaveAsync();

        // On a very slow machine, there can be another election in between.
        scripts.ReadLog()[0].ShouldMatch(@"^up A \d+$");
        scripts.ReadLog()[^1].ShouldBe("down A");
        process.Output.ShouldContain("on-follower exited with code 0", customMessage: "the process waits for its script");
        await b.WaitForMasterAsync("B");
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task Nodes_without_a_certificate_cannot_join()
    {
        using var folder = new ScratchFolder();
        var certificates = Path.Combine(folder.Path, "certs");
        (await CliProcess.RunAsync("certs", "A=127.0.0.1", "B=127.0.0.1", "--dir", certificates)).ExitCode.ShouldBe(0);
        string[] GetTlsOptions(string name) =>
        [
            "--cacert", Path.Combine(certificates, "ca.crt"),
            "--cert", Path.Combine(certificates, $"{name}.crt"),
            "--key", Path.Combine(certificates, $"{name}.key"),
        ];
        await using var network = new VotingNetwork();
        var a = network.Start("A", network.Port(1), GetTlsOptions("A"));
        await a.WaitForMasterAsync("A");
        var nodeWithoutTls = network.Start("C", network.Port(3));
        var b = network.Start("B", network.Port(2), GetTlsOptions("B"));
        await b.WaitForMasterAsync("A");
        await nodeWithoutTls.WaitForMasterAsync("C");
        a.Process.Output.ShouldNotContain("added C");
    }

    [SkippableTheory]
    [Trait("Row", "QC-14")]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task Epochs_increase_across_restarts(bool hasDirectoryBefore, bool hasDirectoryAfter)
    {
        using var folder = new ScratchFolder();

        var before = await RunMasterAsync(hasDirectoryBefore);
        var after = await RunMasterAsync(hasDirectoryAfter);

        after.ShouldBeGreaterThan(before);

        async Task<long> RunMasterAsync(bool hasDirectory)
        {
            using var scripts = new Scripts();
            await using var network = new VotingNetwork();
            string[] directory = hasDirectory ? ["--data-dir", Path.Combine(folder.Path, "a")] : [];
            var node = network.Start("A", network.Port(1), [.. directory, "-m", scripts.Write("up", "$ACTORQUORUM_EPOCH")]);
            await node.Process.WaitForOutputAsync("on-leader exited with code 0");
            await node.KillAsync();
            return long.Parse(scripts.ReadLog()[0].Split(' ')[1], CultureInfo.InvariantCulture);
        }
    }
}
