using System.Diagnostics;
using ActorQuorum.Cli.Certificates;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>Three processes that serve the etcd API on loopback, or only the first of them.</summary>
internal abstract class ThreeProcesses : IDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);
    private readonly ChildProcess?[] _processes = new ChildProcess?[3];

    protected ScratchFolder Files { get; } = new();

    public abstract string Name { get; }

    public abstract string[] Endpoints { get; }

    /// <summary>The files for mutual TLS on the client ports, or null for plaintext.</summary>
    public virtual CertificatePaths? Certificates => null;

    public string? ClientCertificateFile => Certificates?.GetCertificatePath(CertificatePaths.GetUserFileName(ClusterFiles.User));

    public string? ClientKeyFile => Certificates?.GetKeyPath(CertificatePaths.GetUserFileName(ClusterFiles.User));

    public TlsClient? Tls =>
        field ??= TlsClient.Read(Certificates?.Authority, ClientCertificateFile, ClientKeyFile, TlsSettingNames.Default);

    public IReadOnlyList<ChildProcess?> Processes => _processes;

    public long DiskBytes => new DirectoryInfo(Files.Path).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);

    /// <summary>Returns the size of each node's index files.</summary>
    public Dictionary<string, long> MeasureIndexes() => new DirectoryInfo(Files.Path).EnumerateFiles("*.idx", SearchOption.AllDirectories)
        .GroupBy(file => file.DirectoryName!)
        .ToDictionary(files => files.Key, files => files.Sum(file => file.Exists ? file.Length : 0));

    /// <summary>Drops the nodes' files from the operating system's cache. It needs GNU dd.</summary>
    public void EvictFiles()
    {
        foreach (var file in Directory.EnumerateFiles(Files.Path, "*", SearchOption.AllDirectories))
        {
            using var dd = Process.Start("dd", [$"of={file}", "oflag=nocache", "conv=nocreat,notrunc,fdatasync", "count=0", "status=none"]);
            dd.WaitForExit();
        }
    }

    public void Start(int index) => _processes[index] = Launch(index);

    public void Kill(int index)
    {
        _processes[index]!.Dispose();
        _processes[index] = null;
    }

    /// <summary>Starts all processes and waits until a request succeeds on each, by default a write.</summary>
    public async Task StartAsync(Func<Endpoint, Task>? request = null)
    {
        for (var i = 0; i < Endpoints.Length; i++) Start(i);
        foreach (var endpoint in Endpoints) await WaitForAsync(endpoint, request ?? (node => PutAsync(node, "warm", CallTimeout)));
    }

    public async Task<int> FindLeaderAsync()
    {
        var deadline = DateTime.UtcNow + StartTimeout;
        while (DateTime.UtcNow < deadline)
        {
            for (var i = 0; i < Endpoints.Length; i++)
            {
                try
                {
                    using var client = new Endpoint(Endpoints[i], tls: Tls);
                    var status = await client.CallAsync((node, options) => node.Maintenance.StatusAsync(new(), options), CallTimeout);
                    if (status.Leader != 0 && status.Leader == status.Header.MemberId) return i;
                }
                catch (CallFailedException)
                {
                    // Ask the next process.
                }
            }
        }

        throw new TimeoutException($"{Name}: no leader was elected");
    }

    public static Task PutAsync(Endpoint endpoint, string key, TimeSpan timeout)
    {
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("v") };
        return endpoint.CallAsync((node, options) => node.KV.PutAsync(request, options), timeout);
    }

    public void Dispose()
    {
        foreach (var process in _processes) process?.Dispose();
        Files.Dispose();
    }

    protected abstract ChildProcess Launch(int index);

    private async Task WaitForAsync(string address, Func<Endpoint, Task> request)
    {
        var deadline = DateTime.UtcNow + StartTimeout;
        while (true)
        {
            try
            {
                using var endpoint = new Endpoint(address, tls: Tls);
                await request(endpoint);
                return;
            }
            catch (CallFailedException) when (DateTime.UtcNow < deadline)
            {
                await Task.Delay(50);
            }
        }
    }
}
