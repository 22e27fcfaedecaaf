using System.Net.Sockets;
using System.Text;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

public sealed class SupervisorTests
{
    [SkippableFact]
    public async Task A_member_without_a_quorum_reports_to_systemd_and_is_live_but_not_ready()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux has systemd.");
        await using var cluster = new RealCluster(3);
        var node = cluster.Nodes[0];
        var name = $"aq-{Guid.NewGuid():N}";
        using var systemd = Listen(name);
        await using var process = StartService(name, node);

        (await ReceiveAsync(systemd)).ShouldBe("READY=1");
        await Poll.UntilAsync(
            "the node is live", async () => await HealthAsync(node, "--live") == (0, $"{node.ClientAddress} is live"));
        var (exitCode, output) = await HealthAsync(node);
        exitCode.ShouldBe(1);
        output.ShouldStartWith($"{node.ClientAddress} is not ready: member failed: the cluster has not accepted");

        Signals.Send(process.Id, Signals.Terminate);
        (await ReceiveAsync(systemd)).ShouldBe("STOPPING=1");
        (await process.WaitForExitAsync()).ShouldBe(0);
        (await HealthAsync(node, "--live")).ExitCode.ShouldBe(1);
    }

    [SkippableFact]
    public async Task A_role_script_does_not_get_the_socket_and_a_second_signal_ends_the_wait_for_it()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux has systemd.");
        using var scripts = new Scripts();
        var (up, down) = (scripts.Write("up", "socket=$NOTIFY_SOCKET"), scripts.Write("down", "waits", WaitForParent));
        await using var cluster = new RealCluster(
            1, $"actorquorum.roles {{ on-leader = \"{up}\", on-follower = \"{down}\", timeout = 1h }}");
        var node = cluster.Nodes[0];

        // Nobody listens on this socket, which must not stop the node.
        await using var process = StartService($"aq-{Guid.NewGuid():N}", node);
        await scripts.WaitForLineAsync("up socket=");
        await process.WaitForOutputAsync("serving clients");
        await Poll.UntilAsync(
            "the node is ready", async () => await HealthAsync(node, "--user", "nobody:x") == (0, $"{node.ClientAddress} is ready"));

        Signals.Send(process.Id, Signals.Terminate);
        await scripts.WaitForLineAsync("down waits");
        Signals.Send(process.Id, Signals.Terminate);

        (await process.WaitForExitAsync()).ShouldBe(0);
        process.Output.ShouldContain("received a second stop request");
    }

    private static string WaitForParent => "while kill -0 $PPID; do sleep 0.1; done";

    private static CliProcess StartService(string socket, RealNode node) =>
        CliProcess.StartProgram("env", $"NOTIFY_SOCKET=@{socket}", "dotnet", CliProcess.Library, "run", "-c", node.ConfigFile);

    private static Socket Listen(string name)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint("\0" + name));
        return socket;
    }

    /// <summary>Skips the requests for more time, which a node sends on a busy machine.</summary>
    private static async Task<string> ReceiveAsync(Socket socket)
    {
        var buffer = new byte[1000];
        while (true)
        {
            var text = Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer).WaitAsync(TimeSpan.FromMinutes(2)));
            if (!text.Contains("EXTEND_TIMEOUT_USEC=", StringComparison.Ordinal)) return text;
        }
    }

    /// <summary>Returns the first line. Warnings can follow it, such as those about a slow disk or members that stay unreachable.</summary>
    private static async Task<(int ExitCode, string Output)> HealthAsync(RealNode node, params string[] options)
    {
        var health = await CliProcess.RunAsync(["health", "--endpoints", node.ClientAddress, "--timeout", "60s", .. options]);
        return (health.ExitCode, health.Output.Split('\n')[0]);
    }
}
