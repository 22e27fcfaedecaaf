using ActorQuorum.Cli.Certificates;
using ActorQuorum.Cli.Clusters;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>Three nodes of this build, started with <c>aq run</c>.</summary>
internal sealed class QuorumProcesses : ThreeProcesses
{
    private const int BasePort = 23_100;
    private readonly ClusterFiles _files;
    private readonly string _settings;

    /// <param name="settings">Settings that override the defaults on each node.</param>
    /// <param name="nodes">One or three.</param>
    /// <param name="portOffset">Lets several clusters run at once.</param>
    /// <param name="tls">Whether clients and peers use mutual TLS.</param>
    public QuorumProcesses(string settings = "", int nodes = 3, int portOffset = 0, bool tls = false)
    {
        _settings = settings;
        _files = new ClusterFiles(Files.Path);
        Endpoints = [.. _files.GetOrCreateMembers(nodes, BasePort + portOffset, tls).Select(member => member.ClientAddress)];
        for (var i = 1; i <= nodes; i++) File.AppendAllText(_files.GetConfigPath($"n{i}"), settings);
    }

    public long? HeapBytes { get; init; }

    /// <summary>The path of another <c>aq</c>, such as the standalone one.</summary>
    public string? Program { get; init; }

    public override string Name => "ActorQuorum";

    public override string[] Endpoints { get; }

    public override CertificatePaths? Certificates => _files.Certificates;

    public static (string Peer, string Client) Fourth { get; } = ($"127.0.0.1:{BasePort + 4714}", $"127.0.0.1:{BasePort + 4}");

    /// <summary>Starts the fourth node, which must already have been added to the cluster.</summary>
    public ChildProcess Join(Action<string> onOutputLine)
    {
        var data = Path.Combine(Files.Path, "n4").Replace("\\", "\\\\", StringComparison.Ordinal);
        var config = _files.GetConfigPath("n4");
        File.WriteAllText(
            config,
            $"actorquorum.node {{ name = n4, data-dir = \"{data}\" }}\n"
            + ClusterSettings.Format("local", new MemberContact("n4", Fourth.Peer, Fourth.Client)) + _settings);
        return new([ChildProcess.Aq, "run", "-c", config, "--join", Endpoints[0]], new() { OnOutput = onOutputLine });
    }

    protected override ChildProcess Launch(int index) =>
        new([Program ?? ChildProcess.Aq, "run", "-c", _files.GetConfigPath($"n{index + 1}")], new() { HeapBytes = HeapBytes });
}
