using ActorQuorum.Chaos.Driver;

namespace ActorQuorum.Chaos.Banking;

/// <summary>The three processes of the sample. Like a service manager, this class restarts them even during a fault.</summary>
/// <param name="directory">The folder for data and logs.</param>
/// <param name="program">The path of Bank.dll.</param>
/// <param name="aq">The path of <c>aq</c>, if the journal is to get further clusters.</param>
internal sealed class BankProcesses(string directory, string program, string? aq) : IDisposable
{
    public const int HttpPort = 5000;

    private readonly List<MemberProcess> _running = [];

    public static IReadOnlyList<int> Members { get; } = [1, 2, 3];

    public Network Network { get; } = new(Members);

    public IReadOnlyList<MemberProcess> Running => _running;

    public JournalNodes? JournalNodes => aq is null ? null : field ??= new(directory, aq, Network);

    public int Starts { get; private set; }

    public async Task StartNetworkAsync()
    {
        Directory.CreateDirectory(directory);
        await File.WriteAllTextAsync(Path.Combine(directory, "cluster.conf"), Network.GetQuorumSettings());
        await Network.StartAsync();
        await Network.ConnectDriverAsync();
    }

    public void Kill(MemberProcess process)
    {
        _running.Remove(process);
        process.Dispose();
    }

    /// <summary>Kills everything that runs on a process's machine.</summary>
    public void KillMachine(MemberProcess process)
    {
        Kill(process);
        JournalNodes?.Kill(process.Member);
    }

    public void StartMissing()
    {
        JournalNodes?.StartMissing();
        foreach (var ended in _running.Where(process => process.ExitCode is not null).ToList()) Kill(ended);
        foreach (var member in Members.Except(_running.Select(process => process.Member)).ToList()) Start(member);
    }

    public void Dispose()
    {
        foreach (var process in _running) process.Dispose();
        JournalNodes?.Dispose();
        Network.Dispose();
    }

    private void Start(int member)
    {
        // The first member gets a new address with every start, and the others keep theirs.
        var (name, akkaPort) = ($"n{member}-{++Starts}", member == 1 ? 0 : 8111);
        var process = Network.Run(member, name, directory,
        [
            "dotnet", program, "--cluster=cluster.conf", $"--actorquorum:node:name=n{member}",
            $"--actorquorum:node:data-dir=data/n{member}", $"--urls=http://{Network.GetServiceHost(member)}:{HttpPort}",
            $"--akka-host={Network.GetClusterHost(member)}", $"--akka-port={akkaPort}",
            "--Logging:LogLevel:Default=Information", "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
            "--Logging:Console:FormatterName=simple", "--Logging:Console:FormatterOptions:SingleLine=true",
            "--Logging:Console:FormatterOptions:TimestampFormat=HH:mm:ss.fff ",
        ]);
        _running.Add(new(member, name, isFounder: false, process));
    }
}
