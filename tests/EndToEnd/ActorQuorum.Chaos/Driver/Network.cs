using System.Diagnostics;
using ActorQuorum.Chaos.Faults;
using CliWrap.Buffered;

namespace ActorQuorum.Chaos.Driver;

/// <summary>
/// A network namespace for each member, and a virtual cable between each pair. A member has one address for the Akka.Cluster and one for
/// the quorum. A link is cut with a wrong hardware address, so its packets vanish without an error.
/// </summary>
internal sealed class Network(IReadOnlyList<int> members) : IDisposable
{
    private const string WorkingAddress = "02:00:00:00:00:01";
    private const string BrokenAddress = "02:00:00:00:00:ff";
    private const string DriverHost = "10.77.3.254";

    // Each of these processes keeps one namespace alive while its member restarts.
    private readonly Dictionary<int, Process> _holders = [];

    public static string GetClusterHost(int member) => $"10.77.1.{member}";

    public static string GetQuorumHost(int member) => $"10.77.2.{member}";

    /// <summary>The address at which the driver reaches a member, after <see cref="ConnectDriverAsync"/>.</summary>
    public static string GetServiceHost(int member) => $"10.77.3.{member}";

    public async Task StartAsync()
    {
        foreach (var member in members)
        {
            _holders[member] = Process.Start(
                new ProcessStartInfo("unshare", ["--net", "sh", "-c", "echo; exec sleep infinity"]) { RedirectStandardOutput = true })!;
            _ = await _holders[member].StandardOutput.ReadLineAsync() ?? throw new IOException("unshare did not create a namespace.");
        }

        await ConfigureAsync(member => GetOthers(member).Where(other => other > member).Select(other =>
            $"link add to{other} address {WorkingAddress} type veth "
            + $"peer name to{member} address {WorkingAddress} netns {_holders[other].Id}"));
        await ConfigureAsync(member =>
        [
            "link set lo up",
            $"address add {GetClusterHost(member)}/32 dev lo",
            $"address add {GetQuorumHost(member)}/32 dev lo",
            .. GetOthers(member).SelectMany(other => new[]
            {
                $"link set to{other} up",
                $"route add {GetClusterHost(other)} dev to{other} src {GetClusterHost(member)}",
                $"route add {GetQuorumHost(other)} dev to{other} src {GetQuorumHost(member)}",
            }),
        ]);
        await CutAsync([], []);
    }

    /// <summary>Connects the driver to every member. These links are never cut.</summary>
    public async Task ConnectDriverAsync()
    {
        await RunIpAsync(["ip", "-batch", "-"], members.SelectMany(member => new[]
        {
            $"link add member{member} up type veth peer name driver netns {_holders[member].Id}",
            $"address add {DriverHost} peer {GetServiceHost(member)} dev member{member}",
        }));
        await ConfigureAsync(member => ["link set driver up", $"address add {GetServiceHost(member)} peer {DriverHost} dev driver"]);
    }

    /// <summary>Cuts the given links, and repairs all others.</summary>
    public Task CutAsync(Link[] clusterCuts, Link[] quorumCuts) => ConfigureAsync(member => GetOthers(member).SelectMany(other =>
    {
        var link = new Link(Math.Min(member, other), Math.Max(member, other));
        return new[] { (Host: GetClusterHost(other), Cuts: clusterCuts), (Host: GetQuorumHost(other), Cuts: quorumCuts) }.Select(route =>
            $"neighbour replace {route.Host} dev to{other} nud permanent "
            + $"lladdr {(route.Cuts.Contains(link) ? BrokenAddress : WorkingAddress)}");
    }));

    /// <summary>Returns the settings of a quorum that has a node in each member.</summary>
    public string GetQuorumSettings(string cluster = "chaos", int portOffset = 0)
    {
        var (peerPort, clientPort) = (7101 + portOffset, 2391 + portOffset);
        var nodes = members.Select(member =>
            new MemberContact($"n{member}", $"{GetQuorumHost(member)}:{peerPort}", $"{GetQuorumHost(member)}:{clientPort}"));
        return ClusterSettings.Format(cluster, nodes) + """
            actorquorum {
              peers.insecure = true
              server.insecure = true
              election { heartbeat = 300ms, timeout = 1s }
              storage.segment-size = 1MiB
            }
            """;
    }

    /// <summary>Starts a command in the member's namespace. Its output goes to the file <c>NAME.log</c> in the directory.</summary>
    public ChildProcess Run(int member, string name, string directory, IEnumerable<string> command) =>
        new(Enter(member, ["sh", "-c", $"exec \"$@\" </dev/null >{name}.log 2>&1", "sh", .. command]), new() { Folder = directory });

    public void Dispose()
    {
        foreach (var holder in _holders.Values)
        {
            holder.Kill();
            holder.Dispose();
        }
    }

    private static async Task RunIpAsync(string[] ip, IEnumerable<string> commands) =>
        await (string.Concat(commands.Select(command => $"{command}\n")) | CliWrap.Cli.Wrap(ip[0]).WithArguments(ip[1..]))
            .ExecuteBufferedAsync();

    private IEnumerable<int> GetOthers(int member) => members.Where(other => other != member);

    private string[] Enter(int member, string[] command) => ["nsenter", $"--net=/proc/{_holders[member].Id}/ns/net", .. command];

    private Task ConfigureAsync(Func<int, IEnumerable<string>> getCommands) =>
        Task.WhenAll(members.Select(member => RunIpAsync(Enter(member, ["ip", "-batch", "-"]), getCommands(member))));
}
