using ActorQuorum.Chaos.Driver;

namespace ActorQuorum.Chaos.Banking;

/// <summary>
/// Two further clusters for the bank's journal. Each cluster has an <c>aq</c> process on every member's machine, so a fault of a machine or
/// of its links hits all three clusters.
/// </summary>
internal sealed class JournalNodes(string directory, string program, Network network) : IDisposable
{
    private readonly Dictionary<(string Cluster, int Member), MemberProcess> _running = [];
    private int _starts;

    public static IReadOnlyList<string> Names { get; } = ["second", "third"];

    public static string GetEndpoints(string cluster) =>
        string.Join(',', BankProcesses.Members.Select(member => $"{Network.GetQuorumHost(member)}:{2391 + GetPortOffset(cluster)}"));

    public void StartMissing()
    {
        foreach (var (cluster, member) in Names.SelectMany(_ => BankProcesses.Members, (cluster, member) => (cluster, member)))
        {
            var known = _running.GetValueOrDefault((cluster, member));
            if (known is { ExitCode: { } code }) throw new InvalidDataException($"{known.Name} has ended by itself, with {code}");
            if (known is not null) continue;
            var file = Path.Combine(directory, $"{cluster}.conf");
            if (!File.Exists(file)) File.WriteAllText(file, network.GetQuorumSettings(cluster, GetPortOffset(cluster)));
            var name = $"{cluster}-n{member}-{++_starts}";
            string[] run = [program, "run", "-c", file, "-n", $"n{member}", "--set", $"node.data-dir=data/{cluster}-n{member}"];
            if (program.EndsWith(".dll", StringComparison.Ordinal)) run = ["dotnet", .. run];
            _running[(cluster, member)] = new(member, name, isFounder: false, network.Run(member, name, directory, run));
        }
    }

    public void Kill(int member)
    {
        foreach (var cluster in Names)
            if (_running.Remove((cluster, member), out var process))
                process.Dispose();
    }

    public void Dispose()
    {
        foreach (var member in BankProcesses.Members) Kill(member);
    }

    private static int GetPortOffset(string cluster) => cluster == Names[0] ? 10 : 20;
}
