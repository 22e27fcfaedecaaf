using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Client.Calls;
using ActorQuorum.KeyValues.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>Three processes on loopback with etcd's API.</summary>
internal abstract class ThreeProcesses : IDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private readonly ChildProcess?[] _processes = new ChildProcess?[3];

    protected Workspace Files { get; } = new();

    public abstract string Name { get; }

    public abstract string[] Endpoints { get; }

    public IReadOnlyList<ChildProcess?> Processes => _processes;

    public void Start(int index) => _processes[index] = Launch(index);

    public void Kill(int index)
    {
        _processes[index]!.Dispose();
        _processes[index] = null;
    }

    /// <summary>Starts all processes and waits until a write succeeds on each.</summary>
    public async Task StartAsync()
    {
        for (var i = 0; i < _processes.Length; i++) Start(i);
        foreach (var endpoint in Endpoints) await WaitUntilWritableAsync(endpoint);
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
                    using var client = new Endpoint(Endpoints[i]);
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

    private static async Task WaitUntilWritableAsync(string address)
    {
        var deadline = DateTime.UtcNow + StartTimeout;
        while (true)
        {
            try
            {
                using var endpoint = new Endpoint(address);
                await PutAsync(endpoint, "warm", CallTimeout);
                return;
            }
            catch (CallFailedException) when (DateTime.UtcNow < deadline)
            {
                await Task.Delay(50);
            }
        }
    }
}

/// <summary>Three nodes of this build, started with <c>aq run</c>.</summary>
internal sealed class QuorumProcesses : ThreeProcesses
{
    private const int BasePort = 23_100;
    private readonly ClusterFiles _files;
    private readonly string _settings;

    /// <param name="settings">Settings that override the defaults on each node.</param>
    public QuorumProcesses(string settings = "")
    {
        _settings = settings;
        _files = ClusterFiles.In(Files.Path);
        Endpoints = [.. _files.GetOrCreateMembers(3, BasePort).Select(member => member.Client)];
        foreach (var name in (string[])["n1", "n2", "n3"]) File.AppendAllText(_files.GetConfigPath(name), settings);
    }

    public override string Name => "ActorQuorum";

    public override string[] Endpoints { get; }

    public static (string Peer, string Client) Fourth { get; } = ($"127.0.0.1:{BasePort + 4714}", $"127.0.0.1:{BasePort + 4}");

    /// <summary>Starts the fourth node, which must already have been added to the cluster.</summary>
    public ChildProcess Join(Action<string> onOutputLine)
    {
        var data = Path.Combine(Files.Path, "n4").Replace("\\", "\\\\", StringComparison.Ordinal);
        var config = _files.GetConfigPath("n4");
        File.WriteAllText(
            config,
            $"actorquorum.node {{ name = n4, data-dir = \"{data}\" }}\n"
            + $"actorquorum.cluster {{ id = local, members {{ n4 {{ peer = \"{Fourth.Peer}\", client = \"{Fourth.Client}\" }} }} }}\n"
            + _settings);
        return new("dotnet", [Command, "run", "-c", config, "--join", Endpoints[0]], onOutputLine);
    }

    private static string Command { get; } = Path.Combine(AppContext.BaseDirectory, "aq.dll");

    protected override ChildProcess Launch(int index) => new("dotnet", [Command, "run", "-c", _files.GetConfigPath($"n{index + 1}")]);
}

/// <summary>Three members of etcd with its default settings.</summary>
internal sealed class EtcdProcesses : ThreeProcesses
{
    private const int ClientBase = 23_200;
    private const int PeerBase = 23_300;

    public override string Name => "etcd";

    public override string[] Endpoints { get; } = [.. Enumerable.Range(1, 3).Select(i => $"127.0.0.1:{ClientBase + i}")];

    protected override ChildProcess Launch(int index)
    {
        var (client, peer) = ($"http://{Endpoints[index]}", GetPeerUrl(index));
        return new("etcd",
        [
            $"--name=n{index + 1}", $"--data-dir={Path.Combine(Files.Path, $"n{index + 1}")}",
            $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            $"--initial-cluster={string.Join(',', Enumerable.Range(0, 3).Select(i => $"n{i + 1}={GetPeerUrl(i)}"))}",
        ]);
    }

    private static string GetPeerUrl(int index) => $"http://127.0.0.1:{PeerBase + index + 1}";
}
