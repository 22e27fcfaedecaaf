namespace ActorQuorum.Benchmarks.Harness;

/// <summary>An etcd cluster with default settings, but room for large stores. The environment variable ETCD names the binary.</summary>
/// <param name="nodes">One or three.</param>
internal sealed class EtcdProcesses(int nodes = 3) : ThreeProcesses
{
    private const int ClientBase = 23_200;
    private const int PeerBase = 23_300;

    public override string Name => "etcd";

    public override string[] Endpoints { get; } = [.. Enumerable.Range(1, nodes).Select(i => $"127.0.0.1:{ClientBase + i}")];

    protected override ChildProcess Launch(int index)
    {
        var (client, peer) = ($"http://{Endpoints[index]}", GetPeerUrl(index));
        return new(
        [
            Environment.GetEnvironmentVariable("ETCD") ?? "etcd",
            $"--name=n{index + 1}", $"--data-dir={Path.Combine(Files.Path, $"n{index + 1}")}",
            $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", "--quota-backend-bytes=8000000000",
            $"--initial-cluster={string.Join(',', Enumerable.Range(0, nodes).Select(i => $"n{i + 1}={GetPeerUrl(i)}"))}",
        ]);
    }

    private static string GetPeerUrl(int index) => $"http://127.0.0.1:{PeerBase + index + 1}";
}
