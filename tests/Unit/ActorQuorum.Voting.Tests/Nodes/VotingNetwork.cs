namespace ActorQuorum.Voting.Tests.Nodes;

/// <summary>Nodes of a broadcast election in this process. They use loopback and their own broadcast port.</summary>
internal sealed class VotingNetwork
{
    private readonly List<VotingNode> _nodes = [];

    public int BroadcastPort { get; } = FreePort.Udp();

    public RecordingLoggers Loggers { get; } = new();

    /// <summary>Returns settings with the shortest timeouts that are still reliable on a busy machine.</summary>
    public VotingNodeOptions CreateOptions(string name) => new()
    {
        Name = name,
        ClusterName = "test",
        ListenAddress = "127.0.0.1",
        Port = 0,
        BroadcastAddress = "127.255.255.255",
        BroadcastPort = BroadcastPort,
        MaxPause = TimeSpan.FromMilliseconds(400),
        Election = new()
        {
            DiscoveryWindow = TimeSpan.FromSeconds(2), StopActing = TimeSpan.FromSeconds(4), Lost = TimeSpan.FromSeconds(6),
        },
    };

    /// <summary>Returns settings with a long discovery window, so that a test can act before the node becomes master.</summary>
    public VotingNodeOptions CreateSlowOptions(string name)
    {
        var options = CreateOptions(name);
        return options with { Election = options.Election with { DiscoveryWindow = TimeSpan.FromSeconds(5) } };
    }

    public Task<VotingNode> StartAsync(string name) => StartAsync(CreateOptions(name));

    public async Task<VotingNode> StartAsync(VotingNodeOptions options)
    {
        var node = await VotingNode.StartAsync(options, Loggers);
        _nodes.Add(node);
        return node;
    }

    public static Task UntilAsync(Func<bool> condition, string what) => Eventually.ShouldBeAsync(condition, what);

    public static Task UntilMasterAsync(VotingNode master, params VotingNode[] slaves) => UntilAsync(
        () => master.Status.Role == VotingRole.Master && master.Status.Connected.Count == slaves.Length
            && slaves.All(slave => slave.Status.Role == VotingRole.Slave
                && slave.Status.Master == master.Status.Name && slave.Status.Epoch == master.Status.Epoch),
        $"{master.Status.Name} is the master of {slaves.Length} other nodes");

    /// <summary>A node follows before its admission is complete. Until then, the loss of another member can end the majority.</summary>
    public Task UntilCountedAsync(int members, VotingNode slave) =>
        UntilAsync(() => Loggers.Has($"{slave.Status.Name} counts {members} members"), "all members are admitted");

    public async Task StopAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
        Loggers.Defects.ShouldBeEmpty();
    }
}
