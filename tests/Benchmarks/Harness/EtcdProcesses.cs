using ActorQuorum.Cli.Certificates;
using ActorQuorum.Cli.Clusters;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>An etcd cluster with default settings, but room for large stores. The environment variable ETCD names the binary.</summary>
/// <param name="nodes">One or three.</param>
/// <param name="tls">Whether clients use mutual TLS.</param>
internal sealed class EtcdProcesses(int nodes = 3, bool tls = false) : ThreeProcesses
{
    private const int ClientBase = 23_200;
    private const int PeerBase = 23_300;

    public override string Name => "etcd";

    public override string[] Endpoints { get; } = [.. Enumerable.Range(1, nodes).Select(i => $"127.0.0.1:{ClientBase + i}")];

    public override CertificatePaths? Certificates => tls ? field ??= CreateCertificates() : null;

    protected override ChildProcess Launch(int index)
    {
        var (client, peer) = ($"{(tls ? "https" : "http")}://{Endpoints[index]}", GetPeerUrl(index));
        string[] tlsFlags = Certificates is { } paths
            ?
            [
                $"--cert-file={paths.GetCertificatePath(Name)}", $"--key-file={paths.GetKeyPath(Name)}",
                $"--trusted-ca-file={paths.Authority}", "--client-cert-auth",
            ]
            : [];
        return new(
        [
            Environment.GetEnvironmentVariable("ETCD") ?? "etcd",
            $"--name=n{index + 1}", $"--data-dir={Path.Combine(Files.Path, $"n{index + 1}")}",
            $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", "--quota-backend-bytes=8000000000",
            $"--initial-cluster={string.Join(',', Enumerable.Range(0, nodes).Select(i => $"n{i + 1}={GetPeerUrl(i)}"))}",
            .. tlsFlags,
        ]);
    }

    private static string GetPeerUrl(int index) => $"http://127.0.0.1:{PeerBase + index + 1}";

    private CertificatePaths CreateCertificates()
    {
        using var folder = new CertificateFolder(Files.GetPath("certs"), DateTimeOffset.UtcNow, TimeSpan.FromDays(1));
        folder.AddNode(Name);
        folder.AddUser(ClusterFiles.User);
        return folder.Paths;
    }
}
