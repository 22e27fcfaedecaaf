using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

[SupportedOSPlatform("linux")]
public sealed class SystemdTests
{
    private const string Unit = "actorquorum.service";
    private const string User = "990:990";

    private static readonly Dictionary<string, string> s_settings = File.ReadLines(ConfigFiles.GetPath(Unit))
        .Where(line => !line.StartsWith('#')).Select(line => line.Split('=', 2)).Where(parts => parts.Length == 2)
        .ToDictionary(parts => parts[0], parts => parts[1]);

    [SkippableFact]
    public async Task Systemd_accepts_the_unit_and_rates_its_exposure_as_low()
    {
        Skip.If(CliProcess.Find("systemd-analyze") is null, "systemd-analyze is not installed.");
        await using var network = await ContainerNetwork.CreateAsync();
        var path = $"/etc/systemd/system/{Unit}";

        // The check needs the program at its place, and only warns about unknown settings.
        var machine = await network.AddAsync(new("machine", "0:0", "/", [])
        {
            Mounts =
            [
                new("ro", ConfigFiles.GetPath(Unit), path), new("rw", network.GetFolder("tmp"), "/tmp"),
                new("rw", network.GetFolder("run"), "/run"),
            ],
        });
        var verify = await machine.Execute("systemd-analyze", "verify", "--man=no", path).ShouldSucceedAsync();

        verify.HasPrinted(Unit).ShouldBeFalse(verify.ToString());
        await machine.Execute("systemd-analyze", "security", "--offline=true", "--threshold=20", path).ShouldSucceedAsync();
    }

    [SkippableFact]
    public async Task The_command_reports_readiness_and_writes_only_to_its_state_directory()
    {
        await using var network = await ContainerNetwork.CreateAsync();
        var (settings, state) = (network.GetFolder("etc"), $"/var/lib/{s_settings["StateDirectory"]}");
        var command = s_settings["ExecStart"].Split(' ');
        var file = Path.Combine(settings, Path.GetFileName(command[^1]));

        // The path of a socket is limited to about 100 bytes.
        var socketPath = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(socketPath));
        File.SetUnixFileMode(socketPath, UnixFileMode.OtherWrite);
        var machine = await network.AddAsync(new("machine", User, s_settings["WorkingDirectory"], command)
        {
            ImageCommand = $"install -d -o 990 -g 990 -m {s_settings["StateDirectoryMode"]} {state}",
            Variables = ["NOTIFY_SOCKET=/run/systemd/notify"],
            Mounts =
            [
                new("volume", network.GetFolder("state"), state), new("ro", settings, Path.GetDirectoryName(command[^1])!),
                new("rw", socketPath, "/run/systemd/notify"),
            ],
        });

        await File.WriteAllTextAsync(file, "actorquorum.node.nmae = n1");
        $"{await machine.Start().WaitForExitAsync()}".ShouldBe(s_settings["RestartPreventExitStatus"]);

        // The other member never starts. systemctl start must return anyway, so that an operator can start one machine after another.
        await File.WriteAllTextAsync(
            file,
            """
            actorquorum.node.name = n1
            actorquorum.cluster { id = shop, members.n1 { peer = "127.0.0.1:7101", client = "127.0.0.1:2391" } }
            actorquorum.cluster.members.n2 { peer = "127.0.0.1:7102", client = "127.0.0.1:2392" }
            """);
        var node = machine.Start();
        var message = new byte[4096];
        string notification;

        // A slow start first reports its progress.
        do
        {
            await Poll.UntilAsync("the node notifies systemd", () => systemd.Available > 0 || node.HasExited, node.ToString);
            node.HasExited.ShouldBeFalse(node.ToString());
            notification = Encoding.UTF8.GetString(message, 0, await systemd.ReceiveAsync(message));
        }
        while (notification.Contains("EXTEND_TIMEOUT_USEC", StringComparison.Ordinal));

        notification.ShouldContain("READY=1");
        s_settings["Type"].ShouldBe("notify");
        await machine.Execute("curl", "--fail", "127.0.0.1:2391/livez").ShouldSucceedAsync();
        await machine.StopAsync();

        Directory.Exists(Path.Combine(network.GetFolder("state"), "data", "n1")).ShouldBeTrue();
    }
}
