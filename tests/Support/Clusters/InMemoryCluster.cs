using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Support;

/// <summary>Nodes of one cluster in this process, without disks or sockets.</summary>
internal sealed class InMemoryCluster(int count)
    : InProcessCluster("own", [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", $"n{i}:1", $"n{i}:2"))])
{
    public TestNetwork Network { get; } = new();

    /// <summary>A longer timeout keeps the leader stable on a busy machine, but delays the first election.</summary>
    public TimeSpan ElectionTimeout { get; init; } = new ElectionOptions().Timeout;

    public static async Task<InMemoryCluster> StartAsync(
        int count, Action<QuorumBuilder>? configure = null, TimeSpan? electionTimeout = null)
    {
        var cluster = new InMemoryCluster(count) { ElectionTimeout = electionTimeout ?? new ElectionOptions().Timeout };
        foreach (var member in cluster.Members) await cluster.StartAsync(member.Name, configure);
        return cluster;
    }

    public override NodeOptions Options(string name) =>
        base.Options(name) with { Storage = StorageKind.Memory, Akka = Network.Settings, Election = new() { Timeout = ElectionTimeout } };

    /// <summary>Starts a node that was attached to the cluster, using the member list that the cluster returned.</summary>
    public Task<QuorumNode> JoinAsync(string name, QuorumNode existingNode, IReadOnlyList<MemberInfo> members)
    {
        var options = Options("n1") with { Name = name, Members = [new($"{name}", $"{name}:1", $"{name}:2")] };
        return StartAsync(name, change: _ => options with { Join = ClusterJoin.Find(options, existingNode.Status.ClusterId, members) });
    }

    /// <summary>Breaks the connection from one node to another, and waits until the sender has noticed.</summary>
    public async Task CutAsync(QuorumNode from, QuorumNode to)
    {
        Network.Cut(from, to);
        await Eventually.ShouldBeAsync(
            async () => (await Retry.WhileAsync(() => from.InspectAsync(), QuorumError.TimedOut))
                .Peers.All(peer => peer.Id != to.Status.Self.Id || !peer.IsConnected),
            "the sender detects the broken connection");
    }
}
