using System.Net;
using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Addresses;

public sealed class AddressTests
{
    /// <summary>A private network and hosts file: nothing is exposed, and no query reaches a name server.</summary>
    private static readonly string[] s_isolation = ["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"];

    [SkippableTheory]
    [InlineData("late_and_stale_names")]
    [InlineData("listen_addresses")]
    [InlineData("wildcards")]
    [Trait("Length", "long")]
    public Task Nodes_work_in_a_network_with(string scenario) => RunAsync(scenario);

    [SkippableFact]
    public Task Another_machine_gets_in_only_with_a_login_or_a_certificate() => RunAsync("remote_clients");

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task The_last_release_is_upgraded_without_a_failed_request_of_another_machine() =>
        await RunAsync("upgrade_of_open_cluster", await Release.Last.BuildAsync());

    [Fact]
    public async Task Members_behind_port_mappings_form_a_cluster_and_move_the_leader()
    {
        await using var cluster = new RealCluster(2, RealCluster.SteadyLeader);
        var (one, two, inner) = (cluster.Nodes[0], cluster.Nodes[1], FreePorts.BasePort());
        var (innerOne, innerTwo) = (IPEndPoint.Parse(FreePorts.Peer(inner, 1)), IPEndPoint.Parse(FreePorts.Peer(inner, 2)));
        await File.AppendAllTextAsync(one.ConfigFile, $"actorquorum.peers.listen = \"{innerOne}\"\n");
        await File.AppendAllTextAsync(two.ConfigFile, $"akka.remote.socket.bind-port = {innerTwo.Port}\n");
        using var outerOne = Map(one.PeerAddress, innerOne);
        using var outerTwo = Map(two.PeerAddress, innerTwo);
        await cluster.StartAsync();
        var follower = await cluster.FollowerAsync();
        await follower.WriteAsync("k", "v");

        await CliProcess.SucceedAsync("member", "move-leader", follower.Name, "--endpoints", cluster.Endpoints);

        await follower.Process!.WaitForOutputAsync("→ Leader");
        var members = await CliProcess.RunAsync("members", "-o", "json", "--endpoints", cluster.Endpoints);
        members.Output.ShouldContain(one.PeerAddress);
        members.Output.ShouldContain(two.PeerAddress);
    }

    private static async Task RunAsync(string scenario, string oldLibrary = "")
    {
        foreach (var tool in (string[])["unshare", "ip", "mount"]) Skip.If(CliProcess.Find(tool) is null, $"{tool} is not installed.");
        var probe = await CliProcess.RunAsync(CliProcess.StartProgram("unshare", [.. s_isolation, "true"]));
        Skip.If(probe.ExitCode != 0, $"The test needs Linux namespaces: {probe.Errors}");
        using var folder = new ScratchFolder();
        var script = Path.Combine(Repository.Root, "tests", "EndToEnd", "ActorQuorum.EndToEnd.Tests", "Addresses", "networks.sh");

        var run = await CliProcess.RunAsync(CliProcess.StartProgram(
            "unshare", [.. s_isolation, "bash", script, scenario, folder.Path, AppContext.BaseDirectory, oldLibrary]));

        run.ExitCode.ShouldBe(0, run.ToString());
    }

    /// <summary>Forwards connections, as a NAT router does, until the listener is disposed.</summary>
    private static TcpListener Map(string outer, IPEndPoint inner)
    {
        var listener = new TcpListener(IPEndPoint.Parse(outer));
        listener.Start();
        _ = Task.Run(async () =>
        {
            while (true) _ = ForwardAsync(await listener.AcceptTcpClientAsync());
        });
        return listener;

        async Task ForwardAsync(TcpClient accepted)
        {
            using var from = accepted;
            using var to = new TcpClient();
            await to.ConnectAsync(inner);
            await Task.WhenAny(from.GetStream().CopyToAsync(to.GetStream()), to.GetStream().CopyToAsync(from.GetStream()));
        }
    }
}
