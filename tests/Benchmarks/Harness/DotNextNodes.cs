using System.Net;
using System.Text;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>Three DotNext Raft nodes in this process. They use TCP on loopback, and each has its own log on disk.</summary>
internal sealed class DotNextNodes : IAsyncDisposable
{
    private readonly List<(RaftCluster Node, WriteAheadLog Log, DotNextStore Store)> _nodes = [];

    private RaftCluster? Leader => _nodes.Find(member => !member.Node.LeadershipToken.IsCancellationRequested).Node;

    /// <summary>Starts the nodes, and waits until one of them is the leader.</summary>
    public async Task StartAsync(ScratchFolder files, int maxCallers, bool doFollowersFlush)
    {
        IPEndPoint[] members = [.. FreePort.Tcp(3).Select(port => new IPEndPoint(IPAddress.Loopback, port))];
        foreach (var (index, member) in members.Index())
        {
            var directory = Path.Combine(files.Path, $"dotnext{index + 1}");
            var store = new DotNextStore(Path.Combine(directory, "snapshots"));
            await store.RestoreAsync();

            // The chunk size and the memory strategy are those of DotNext's own log benchmark.
            var options = new WriteAheadLog.Options
            {
                Location = directory,
                ChunkSize = 512 * 1024,
                MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
                ConcurrencyLevel = maxCallers,
            };
            var log = doFollowersFlush ? new DotNextFlushingLog(options, store) : new WriteAheadLog(options, store);
            var node = new RaftCluster(Configure(member, members)) { AuditTrail = log };
            _nodes.Add((node, log, store));
            await node.StartAsync();
        }

        while (Leader is null) await Task.Delay(10);
    }

    /// <summary>Returns a function that puts a key on the current leader, and completes when the leader has applied it.</summary>
    public Func<string, ValueTask> CreateWriter()
    {
        var leader = Leader ?? throw new InvalidOperationException("DotNext has no leader.");
        return key =>
        {
            var record = new byte[DotNextStore.RecordBytes];
            Encoding.UTF8.GetBytes(key, record.AsSpan(0, DotNextStore.KeyBytes));
            return leader.ReplicateAsync(record.AsMemory());
        };
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (node, log, store) in _nodes)
        {
            await node.StopAsync();
            await node.DisposeAsync();
            await log.DisposeAsync();
            await store.DisposeAsync();
        }
    }

    private static RaftCluster.TcpConfiguration Configure(IPEndPoint self, IPEndPoint[] members)
    {
        // The timeouts are longer than the defaults, so that a slow flush does not cause an election.
        var configuration = new RaftCluster.TcpConfiguration(self)
        {
            ColdStart = false,
            ConfigurationStorage = null,
            LowerElectionTimeout = 1000,
            UpperElectionTimeout = 2000,
            RequestTimeout = TimeSpan.FromMilliseconds(900),
        };
        var builder = ((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!)
            .CreateInitialConfigurationBuilder();
        builder.UnionWith(members);
        builder.Build();
        return configuration;
    }
}
