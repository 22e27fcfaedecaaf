using System.Net;
using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

/// <summary>A node that cannot start prints the reason in one line, exits with code 1 and changes nothing.</summary>
public sealed class RefusedStartTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(1);

    private RealNode Node => Cluster.Nodes[0];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Theory]
    [Trait("Row", "QC-10")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_error_reports_which_port_is_in_use(bool isClientPort)
    {
        var address = IPEndPoint.Parse(isClientPort ? Node.ClientAddress : Node.PeerAddress);
        using var occupant = new TcpListener(address);
        occupant.Start();

        await AssertStartFailsAsync($"{address.Port}");
    }

    [Fact]
    public async Task A_locked_data_directory_is_refused()
    {
        await StartAndStopAsync(stop: false);

        // Use other ports, so that the nodes share only the data directory.
        await using var twin = new RealCluster(1);
        var config = Path.Combine(twin.Folder, "twin.conf");
        await File.WriteAllTextAsync(config, RealCluster.NodeConfig("n1", Node.DataDirectory));
        await AssertStartFailsAsync("in use by another process", config);

        await Node.PutAsync("still", "here");
    }

    [Fact]
    public async Task A_foreign_data_directory_is_refused()
    {
        await StartAndStopAsync();
        await using var other = new RealCluster(2);
        var config = Path.Combine(other.Folder, "foreign.conf");
        await File.WriteAllTextAsync(config, RealCluster.NodeConfig("n2", Node.DataDirectory));

        await AssertStartFailsAsync("belongs to member n1", config);

        await Cluster.StartAsync();
        (await Node.GetAsync("kept")).ShouldBe("value");
    }

    [Fact]
    public async Task A_damaged_log_is_refused_with_file_and_offset()
    {
        await StartAndStopAsync();
        var segment = Directory.GetFiles(Path.Combine(Node.DataDirectory, "log")).Order(StringComparer.Ordinal).First();
        var intact = await File.ReadAllBytesAsync(segment);
        var at = intact.AsSpan().IndexOf("kept"u8);
        at.ShouldBePositive();

        var damaged = intact.ToArray();
        damaged[at] ^= 1;
        await File.WriteAllBytesAsync(segment, damaged);
        await AssertStartFailsAsync(segment);
        (await File.ReadAllBytesAsync(segment)).ShouldBe(damaged, "nothing is changed");

        await File.WriteAllBytesAsync(segment, intact);
        await Cluster.StartAsync();
        (await Node.GetAsync("kept")).ShouldBe("value");
    }

    [Fact]
    public async Task A_node_without_TLS_accepts_remote_connections_only_if_configured()
    {
        var config = Path.Combine(Cluster.Folder, "everywhere.conf");
        var everywhere = Node.PeerAddress.Replace("127.0.0.1", "0.0.0.0", StringComparison.Ordinal);
        var text = RealCluster.NodeConfig("n1", Node.DataDirectory) + $"actorquorum.cluster.members.n1.peer = \"{everywhere}\"\n";
        await File.WriteAllTextAsync(config, text);
        await AssertStartFailsAsync("peers.insecure = true", config);

        await File.WriteAllTextAsync(config, text + "actorquorum.peers.insecure = true\n");
        await using var node = CliProcess.Start("run", "-c", config);
        await node.WaitForOutputAsync("serving clients at");
        node.Output.ShouldContain("Peers do not use TLS");
    }

    [Theory]
    [InlineData("akka.loglevel = LOUD", "LOUD")]
    [InlineData("akka.actor.provider = cluster", "must be remote")]
    [InlineData("akka.remote.socket.tls.certificate.path = n1.crt", "TLS is off")]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl = true", "set akka.remote.socket.tls")]
    [InlineData("actorqourum.server.tls.client-certificates = required", "did you mean 'actorquorum'?")]
    public async Task A_wrong_or_misplaced_setting_is_reported_in_one_line(string setting, string expectedError)
    {
        var config = Path.Combine(Cluster.Folder, "wrong.conf");
        await File.WriteAllTextAsync(config, RealCluster.NodeConfig("n1", Node.DataDirectory) + setting);
        await AssertStartFailsAsync(expectedError, config, exitCode: 2);
    }

    private async Task StartAndStopAsync(bool stop = true)
    {
        await Cluster.StartAsync();
        await Node.PutAsync("kept", "value");
        if (!stop)
            return;
        Node.Process!.Type("q");
        (await Node.Process.WaitForExitAsync()).ShouldBe(0);
    }

    private async Task AssertStartFailsAsync(string expectedError, string? config = null, int exitCode = 1)
    {
        var run = await CliProcess.RunAsync("run", "-c", config ?? Node.ConfigFile);
        run.ExitCode.ShouldBe(exitCode, run.ToString());
        run.Errors.ShouldStartWith("aq: ");
        run.Errors.ShouldContain(expectedError);
        run.Errors.ShouldNotContain("\n");
    }
}
