using System.Diagnostics;
using ActorQuorum.Chaos.Faults;

namespace ActorQuorum.Chaos.Driver;

/// <summary>
/// A network namespace for each member, and a virtual cable between each pair. A member has one address for the Akka.Cluster and one for
/// the quorum. A link is cut with a wrong hardware address, so its packets vanish without an error.
/// </summary>
internal sealed class Network : IDisposable
{
    private const string WorkingAddress = "02:00:00:00:00:01";
    private const string BrokenAddress = "02:00:00:00:00:ff";

    // Each of these processes keeps one namespace alive while its member restarts.
    private readonly Dictionary<int, Process> _holders = [];

    public static string GetClusterHost(int member) => $"10.77.1.{member}";

    public static string GetQuorumHost(int member) => $"10.77.2.{member}";

    public async Task StartAsync()
    {
        foreach (var member in Fault.Members)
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

    /// <summary>Cuts the given links, and repairs all others.</summary>
    public Task CutAsync(Link[] clusterCuts, Link[] quorumCuts) => ConfigureAsync(member => GetOthers(member).SelectMany(other =>
    {
        var link = new Link(Math.Min(member, other), Math.Max(member, other));
        return new[] { (Host: GetClusterHost(other), Cuts: clusterCuts), (Host: GetQuorumHost(other), Cuts: quorumCuts) }.Select(route =>
            $"neighbour replace {route.Host} dev to{other} nud permanent "
            + $"lladdr {(route.Cuts.Contains(link) ? BrokenAddress : WorkingAddress)}");
    }));

    /// <summary>Returns a command that runs in the member's namespace.</summary>
    public ProcessStartInfo Enter(int member, IEnumerable<string> command) =>
        new("nsenter", [$"--net=/proc/{_holders[member].Id}/ns/net", .. command]);

    public void Dispose()
    {
        foreach (var holder in _holders.Values)
        {
            holder.Kill();
            holder.Dispose();
        }
    }

    private static IEnumerable<int> GetOthers(int member) => Fault.Members.Where(other => other != member);

    private Task ConfigureAsync(Func<int, IEnumerable<string>> getCommands) => Task.WhenAll(Fault.Members.Select(async member =>
    {
        var start = Enter(member, ["ip", "-batch", "-"]);
        start.RedirectStandardInput = true;
        using var ip = Process.Start(start)!;
        foreach (var command in getCommands(member)) await ip.StandardInput.WriteLineAsync(command);
        ip.StandardInput.Close();
        await ip.WaitForExitAsync();
        if (ip.ExitCode != 0) throw new IOException($"ip could not configure the network of member {member}.");
    }));
}
