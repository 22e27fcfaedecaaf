using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Stores;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>A new single-node cluster with a disk, on which trials run: an <c>aq</c> or etcd process, or an embedded node.</summary>
internal sealed class Target : IAsyncDisposable
{
    private ThreeProcesses? _processes;

    private Target(string aq) => Aq = aq;

    /// <summary>The path of the command.</summary>
    public string Aq { get; }

    public ScratchFolder Files { get; } = new();

    /// <summary>Null for an embedded node.</summary>
    public QuorumClient? Client { get; private set; }

    /// <summary>Null for a server process.</summary>
    public QuorumNode? Node { get; private set; }

    public QuorumStore Store => Node?.Store ?? Client!.Store;

    public string Address => _processes!.Endpoints[0];

    /// <summary>The process that the node runs in.</summary>
    public int ProcessId => _processes?.Processes[0]!.Id ?? Environment.ProcessId;

    public static async Task<Target> StartAsync(string aq, Via via, bool isEtcd)
    {
        var target = new Target(aq);
        try
        {
            if (via == Via.Embedded)
            {
                target.Node = await QuorumNode.StartLocalAsync(Cases.ProcessorCases.Register, target.Files.GetPath("node"));
                return target;
            }

            target._processes = isEtcd ? new EtcdProcesses(nodes: 1) : new QuorumProcesses(nodes: 1) { Program = aq };
            await target._processes.StartAsync();
            target.Client = new(target.Address);
            return target;
        }
        catch
        {
            await target.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        Client?.Dispose();
        _processes?.Dispose();
        if (Node is not null) await Node.DisposeAsync();
        Files.Dispose();
    }
}
