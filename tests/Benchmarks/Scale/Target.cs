using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Stores;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>A new cluster with disks, on which trials run. They call its only node, or a follower if it has three nodes.</summary>
/// <param name="aq">The path of the command that the trials call.</param>
/// <param name="via">The interface through which the trials call the node.</param>
/// <param name="server">The processes of ActorQuorum or etcd, which the target owns. Null for an embedded node.</param>
internal sealed class Target(string aq, Via via, ThreeProcesses? server) : IAsyncDisposable
{
    private int _nodeIndex;

    public string Aq => aq;

    public Via Via => via;

    public string Name => server?.Name ?? "ActorQuorum";

    public ScratchFolder Files { get; } = new();

    /// <summary>Null for an embedded node.</summary>
    public QuorumClient? Client { get; private set; }

    /// <summary>Null for a server process.</summary>
    public QuorumNode? Node { get; private set; }

    public QuorumStore Store => Node?.Store ?? Client!.Store;

    public string Address => server!.Endpoints[_nodeIndex];

    public TlsClient? Tls => server?.Tls;

    /// <summary>The process that the node runs in.</summary>
    public int ProcessId => server?.Processes[_nodeIndex]!.Id ?? Environment.ProcessId;

    public async Task StartAsync()
    {
        if (server is null)
        {
            Node = await QuorumNode.StartLocalAsync(Cases.ProcessorCases.Register, Files.GetPath("node"));
            return;
        }

        await server.StartAsync();
        if (server.Endpoints.Length > 1) _nodeIndex = (await server.FindLeaderAsync() + 1) % server.Endpoints.Length;
        Client = new(new QuorumClientOptions
        {
            Endpoints = [Address], AuthorityFile = server.Certificates?.Authority,
            CertificateFile = server.ClientCertificateFile, KeyFile = server.ClientKeyFile,
        });
    }

    public async ValueTask DisposeAsync()
    {
        Client?.Dispose();
        server?.Dispose();
        if (Node is not null) await Node.DisposeAsync();
        Files.Dispose();
    }
}
