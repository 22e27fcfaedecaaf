using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Voting;

/// <summary>Invalid options and other problems of <c>aq vote</c>.</summary>
public sealed class VoteBadInputTests
{
    [Fact]
    [Trait("Row", "QC-10")]
    public async Task A_port_in_use_is_skipped_and_the_default_name_contains_the_next_port()
    {
        await using var network = new VotingNetwork();
        var first = network.Start(null, network.Port(1));
        await first.Process.WaitForOutputAsync("is listening on 127.0.0.1");

        var second = network.Start(null, network.Port(1));

        await second.Process.WaitForOutputAsync($"is listening on 127.0.0.1:{network.Port(2)}");
        second.Process.Output.ShouldContain($"{network.Port(1)}", customMessage: "the log reports the port that is in use");
        await second.Process.WaitForOutputAsync("as new master");
        var (one, other) = (OwnName(first), OwnName(second));
        one.ShouldContain($"{network.Port(1)}");
        other.ShouldContain($"{network.Port(2)}");
        one.Replace($"{network.Port(1)}", "", StringComparison.Ordinal)
            .ShouldBe(other.Replace($"{network.Port(2)}", "", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_without_TLS_does_not_listen_on_the_network_by_default()
    {
        await using var network = new VotingNetwork();
        await using var node = CliProcess.Start(
            "vote", "0.0.0.0", $"{network.Port(1)}", VotingNetwork.Broadcast, $"{network.BroadcastPort}");

        await Poll.UntilAsync("the node starts or exits", () => node.HasExited || node.HasPrinted("is listening on"), node.ToString);

        node.Output.ShouldNotContain("is listening on");
        (await node.WaitForExitAsync()).ShouldBe(2, node.ToString());
        node.Errors.ShouldMatch("--cert .* or --insecure");
    }

    [Fact]
    public async Task An_insecure_node_warns_once()
    {
        await using var network = new VotingNetwork();
        await using var node = CliProcess.Start(
            "vote", "0.0.0.0", $"{network.Port(1)}", VotingNetwork.Broadcast, $"{network.BroadcastPort}", "--insecure");
        await node.WaitForOutputAsync("as new master");
        node.Output.Split('\n').Count(line => line.Contains("WRN", StringComparison.Ordinal)).ShouldBe(1, node.Output);
        node.Output.ShouldContain("Peers do not use TLS: anyone who can reach 0.0.0.0:");
    }

    [Fact]
    [Trait("Row", "QC-10")]
    public async Task A_node_with_a_duplicate_name_exits_with_code_5()
    {
        await using var network = new VotingNetwork();
        var first = network.Start("twin", network.Port(1));
        await first.WaitForMasterAsync("twin");

        var second = network.Start("twin", network.Port(2));

        (await second.Process.WaitForExitAsync()).ShouldBe(5, second.Process.ToString());
        second.Process.Errors.ShouldStartWith("aq: ");
        second.Process.Errors.ShouldContain("twin");
        second.Process.Errors.ShouldNotContain("\n");
        await first.Process.WaitForOutputAsync("rejected twin");
        first.Process.HasExited.ShouldBeFalse();
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public async Task Invalid_data_on_any_port_is_ignored()
    {
        await using var network = new VotingNetwork();
        var random = new Random(5);
        var a = network.Start("A", network.Port(1));
        await a.Process.WaitForOutputAsync("is listening on");
        BroadcastGarbage(network, random);
        using var rawClient = new TcpClient();
        await rawClient.ConnectAsync("127.0.0.1", network.Port(1));
        await rawClient.GetStream().WriteAsync(Bytes(random, 100_000));

        var b = network.Start("B", network.Port(2));
        await b.Process.WaitForOutputAsync("is listening on");
        BroadcastGarbage(network, random);

        await a.WaitForMasterAsync("A");
        await b.WaitForMasterAsync("A");
        BroadcastGarbage(network, random);
        await a.LeaveAsync();
        await b.WaitForMasterAsync("B");
        b.Process.Errors.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("vote 0.0.0.0 70000", "PORT '70000' is not a port: pass a number from 1 to 65535.")]
    [InlineData("vote 0.0.0.0 8080 255.255.255.255 0", "BROADCAST-PORT '0' is not a port")]
    [InlineData("vote 0.0.0.0 eighty", "PORT 'eighty' is not a port")]
    [InlineData("vote --on-minority stay", "stay")]
    [InlineData("vote 127.0.0.1 8080 127.255.255.255 --script-timeout soon", "--script-timeout: 'soon' is not a duration")]
    [InlineData("vote --advertise 0.0.0.0", "no node can connect to the advertised address")]
    [InlineData("vote --advertise ::", "no node can connect to the advertised address")]
    [InlineData("vote 127.0.0.1 8080 300.1.1.1", "\"300.1.1.1\" is not an IPv4 address")]
    [InlineData("vote --masterscript x", "'--masterscript'")]
    public async Task An_invalid_argument_is_reported(string line, string expectedError)
    {
        var vote = await CliProcess.RunAsync(line.Split(' '));

        vote.ExitCode.ShouldBe(2, vote.ToString());
        vote.Errors.ShouldContain(expectedError);
        vote.Errors.ShouldNotContain("\n");
    }

    [Theory]
    [InlineData("")]
    [InlineData("two\nlines")]
    [InlineData("301")]
    public async Task An_invalid_name_is_refused(string name)
    {
        await using var network = new VotingNetwork();
        var node = network.Start(name == "301" ? new string('n', 301) : name, network.Port(1));

        (await node.Process.WaitForExitAsync()).ShouldBe(2, node.Process.ToString());
        node.Process.Errors.ShouldStartWith("aq: the node's name is invalid: ");
        node.Process.Errors.ShouldNotContain("Parameter", customMessage: "the name of the parameter is not printed");
        node.Process.Errors.ShouldNotContain("\n");
    }

    [SkippableFact]
    [Trait("Row", "QC-6")]
    public async Task Pressing_q_works_without_enter_on_a_terminal()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The test needs `script` from util-linux to provide a terminal.");
        await using var network = new VotingNetwork();
        var line = $"dotnet '{Path.Combine(AppContext.BaseDirectory, "aq.dll")}' "
            + $"vote 127.0.0.1 {network.Port(1)} {VotingNetwork.Broadcast} {network.BroadcastPort} -n A";
        await using var terminal = CliProcess.StartProgram("script", "-q", "-e", "-c", line, "/dev/null");
        await terminal.WaitForOutputAsync("is listening on");

        terminal.Press('q');

        (await terminal.WaitForExitAsync()).ShouldBe(0, terminal.ToString());
        terminal.Output.ShouldContain("has left the cluster");
    }

    private static string OwnName(VotingMember node) =>
        node.Process.Output.Split('\n').First(line => line.Contains("is listening on", StringComparison.Ordinal)).Split(' ')[2];

    private static void BroadcastGarbage(VotingNetwork network, Random random)
    {
        foreach (var length in (int[])[0, 1, 7, 100, 499, 1200, 9000, 60_000]) network.SendBroadcast(Bytes(random, length));
    }

    private static byte[] Bytes(Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }
}
