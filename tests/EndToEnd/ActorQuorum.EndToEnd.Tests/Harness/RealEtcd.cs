namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A real etcd with one member and an empty data directory, on this machine.</summary>
internal sealed class RealEtcd : IAsyncDisposable
{
    public const string SkipReason = "etcd (Debian: etcd-server) is not installed, so there are no answers to compare.";

    private static readonly string? Program = CliProcess.Find("etcd");

    private readonly ScratchFolder _folder = new();
    private readonly int _basePort = FreePorts.BasePort();
    private CliProcess? _process;

    public static bool IsInstalled => Program is not null;

    public string ClientAddress => FreePorts.Client(_basePort, 1);

    public string DataDirectory => Path.Combine(_folder.Path, "data");

    /// <summary>etcdutl has taken over this command from etcdctl.</summary>
    public Task RestoreAsync(string snapshot) => CliProcess.StartProgram(
        CliProcess.Find("etcdutl") ?? "etcdctl", "snapshot", "restore", snapshot, "--name=real", $"--data-dir={DataDirectory}",
        $"--initial-advertise-peer-urls=http://{FreePorts.Peer(_basePort, 1)}",
        $"--initial-cluster=real=http://{FreePorts.Peer(_basePort, 1)}").ShouldSucceedAsync();

    public async Task StartAsync()
    {
        var (client, peer) = ($"http://{ClientAddress}", $"http://{FreePorts.Peer(_basePort, 1)}");
        _process = CliProcess.StartProgram(
            Program!,
            $"--name=real", $"--data-dir={DataDirectory}",
            $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=real={peer}");
        await _process.WaitForOutputAsync("ready to serve client requests");
    }

    /// <summary>Stops etcd cleanly, so that its database has all writes.</summary>
    public async Task StopAsync()
    {
        await CliProcess.RunAsync(CliProcess.StartProgram("sh", "-c", $"kill {_process!.Id}"));
        await _process.WaitForExitAsync();
    }

    public override string ToString() => _process?.ToString() ?? "etcd was not started";

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _folder.Dispose();
    }
}
