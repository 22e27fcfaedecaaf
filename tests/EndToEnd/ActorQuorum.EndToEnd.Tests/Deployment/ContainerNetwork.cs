using System.Globalization;
using System.Runtime.InteropServices;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>Stands in for a container engine: a bridge in a private network namespace, and a hosts file instead of DNS.</summary>
internal sealed class ContainerNetwork : IAsyncDisposable
{
    private static readonly string[] s_tools = ["unshare", "nsenter", "setpriv", "chroot", "ip", "curl"];

    private readonly ScratchFolder _folder = new();
    private readonly List<Container> _containers = [];
    private readonly CliProcess _bridge;
    private readonly string _hosts;

    private ContainerNetwork(CliProcess bridge) => (_bridge, _hosts) = (bridge, _folder.Write("hosts", "127.0.0.1 localhost\n"));

    public static async Task<ContainerNetwork> CreateAsync()
    {
        Skip.IfNot(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "Only root on Linux can run programs as other users.");
        foreach (var tool in s_tools) Skip.If(CliProcess.Find(tool) is null, $"{tool} is not installed.");
        var probe = await CliProcess.RunAsync(CliProcess.StartProgram("unshare", "--net", "--mount", "--uts", "true"));
        Skip.If(probe.ExitCode != 0, $"The test needs Linux namespaces: {probe.Errors}");
        return new(await HoldAsync(
            "--net", "sh", "-ec", "ip link add br0 up type bridge; ip address add 10.88.0.1/24 dev br0; echo ready; exec cat"));
    }

    /// <summary>Returns a directory that lasts as long as the network. The same name gives the same directory.</summary>
    public string GetFolder(string name) => Directory.CreateDirectory(Path.Combine(_folder.Path, name)).FullName;

    /// <summary>Creates a container with a new address. It is not started, and no name leads to it yet.</summary>
    public async Task<Container> AddAsync(ContainerSpec spec)
    {
        var number = _containers.Count + 2;
        var (root, address) = (GetFolder($"root-{number}"), $"10.88.0.{number}");
        var script = Path.Combine(Repository.Root, "tests", "EndToEnd", "ActorQuorum.EndToEnd.Tests", "Deployment", "container.sh");
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        var mounts = spec.Mounts.Append(new("ro", _hosts, "/etc/hosts"))
            .SelectMany(mount => new[] { mount.Kind, mount.Source, mount.Target });
        var namespaces = await HoldAsync(
            ["--net", "--mount", "--uts", "bash", script, root, AppContext.BaseDirectory, dotnet, spec.Name, spec.ImageCommand, .. mounts]);
        _containers.Add(new(spec, address, root, namespaces));
        await Enter(
            _bridge, "sh", "-ec",
            $"ip link add v{number} up master br0 type veth peer name eth0 netns {namespaces.Id}; "
            + $"nsenter --target {namespaces.Id} --net "
            + $"sh -ec 'ip link set lo up; ip link set eth0 up; ip address add {address}/24 dev eth0'")
            .ShouldSucceedAsync();
        return _containers[^1];
    }

    /// <summary>Points names at a container, instead of any container that had them before.</summary>
    public void Publish(Container container, params string[] names)
    {
        var suffix = " " + string.Join(' ', names);
        var others = File.ReadAllLines(_hosts).Where(line => !line.EndsWith(suffix, StringComparison.Ordinal));
        File.WriteAllLines(_hosts, [.. others, container.Address + suffix]);
    }

    /// <summary>Sends a request from outside the containers, as the kubelet and published ports do. An HTTP error fails.</summary>
    public CliProcess Curl(params string[] arguments) =>
        Enter(_bridge, ["curl", "--noproxy", "*", "--silent", "--show-error", "--fail-with-body", "--max-time", "60", .. arguments]);

    public async ValueTask DisposeAsync()
    {
        foreach (var container in _containers) await container.DisposeAsync();
        await _bridge.DisposeAsync();
        _folder.Dispose();
    }

    private static CliProcess Enter(CliProcess holder, params string[] command) =>
        CliProcess.StartProgram("nsenter", ["--target", holder.Id.ToString(CultureInfo.InvariantCulture), "--net", .. command]);

    private static async Task<CliProcess> HoldAsync(params string[] arguments)
    {
        var holder = CliProcess.StartProgram("unshare", arguments);
        await Poll.UntilAsync("the namespaces exist", () => holder.HasExited || holder.Output == "ready", holder.ToString);
        if (!holder.HasExited) return holder;
        await holder.WaitForExitAsync();
        throw new InvalidOperationException($"The namespaces could not be set up. {holder}");
    }
}
