using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;

namespace ActorQuorum.Chaos.Driver;

/// <summary>The five processes of one cluster, with their network and their files.</summary>
internal sealed class ProcessCluster : IDisposable
{
    private readonly string _directory;
    private readonly bool _isFast;
    private readonly JournalReader _reader;
    private readonly List<MemberProcess> _processes = [];
    private int _starts;

    private ProcessCluster(string directory, bool isFast)
    {
        (_directory, _isFast, _reader) = (directory, isFast, new(directory));
        Journal = new(Path.Combine(directory, $"driver{Journal.Extension}"));
    }

    public Network Network { get; } = new(Fault.Members);

    /// <summary>The driver's own journal.</summary>
    public Journal Journal { get; }

    public IReadOnlyList<MemberProcess> Processes => _processes;

    public static async Task<ProcessCluster> CreateAsync(string directory, bool isFast)
    {
        Directory.CreateDirectory(directory);
        var cluster = new ProcessCluster(directory, isFast);
        await File.WriteAllTextAsync(Path.Combine(directory, "cluster.conf"), cluster.Network.GetQuorumSettings());
        await cluster.Network.StartAsync();
        return cluster;
    }

    /// <summary>Records the processes that have ended, and returns the history up to now.</summary>
    public History Observe()
    {
        foreach (var process in _processes.Where(process => process.ExitCode is not null).ToList())
        {
            Journal.Write(new Exit(process.ExitCode!.Value), process.Name);
            _processes.Remove(process);
            process.Dispose();
        }

        return _reader.Read();
    }

    /// <summary>
    /// Starts the missing members. A process bootstraps a new cluster only if no member of the old one is left, because Akka.Cluster never
    /// merges two clusters that started separately.
    /// </summary>
    public void StartMissing()
    {
        var views = Observe().LatestViews;
        if (!_processes.Any(process => process.IsFounder || views.GetValueOrDefault(process.Name)?.Status is not null))
        {
            // The remaining processes are waiting to join a cluster that no longer exists.
            StopAll();
            Start(Fault.Members[_starts % Fault.Members.Count], isFounder: true);
        }

        foreach (var member in Fault.Members.Except(_processes.Select(process => process.Member)).ToList()) Start(member, isFounder: false);
    }

    public void Dispose()
    {
        StopAll();
        Network.Dispose();
        Journal.Dispose();
    }

    private void StopAll()
    {
        foreach (var process in _processes) process.Dispose();
        _processes.Clear();
    }

    private void Start(int member, bool isFounder)
    {
        var name = $"n{member}-{++_starts}";
        var seeds = (isFounder ? [member] : Fault.Members.Except([member])).Select(Network.GetClusterHost);
        var process = Network.Run(member, name, _directory,
        [
            .. Sandbox.Command, "member", "--cluster=cluster.conf",
            $"--actorquorum:node:name=n{member}", $"--actorquorum:node:data-dir=data/n{member}", $"--journal={name}{Journal.Extension}",
            $"--host={Network.GetClusterHost(member)}", $"--seeds={string.Join(',', seeds)}", $"--fast={_isFast}",
        ]);
        _processes.Add(new(member, name, isFounder, process));
    }
}
