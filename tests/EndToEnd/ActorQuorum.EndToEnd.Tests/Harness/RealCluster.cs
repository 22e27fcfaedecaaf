namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A cluster of real processes on loopback, each started from a configuration file.</summary>
internal sealed class RealCluster : IAsyncDisposable
{
    /// <summary>
    /// Settings for tests that need the same leader throughout. With the default timeout, a stall of half a second triggers an
    /// election.
    /// </summary>
    public const string SteadyLeader = "actorquorum.election.timeout = 3s\n";

    private readonly ScratchFolder _folder = new();
    private readonly List<RealNode> _nodes;
    private readonly string _settings;
    private readonly int _basePort = FreePorts.BasePort();

    /// <param name="nodes">The number of members.</param>
    /// <param name="settings">Settings for all nodes in HOCON, in addition to names and addresses.</param>
    /// <param name="heapBytes">The heap limit of each initial member.</param>
    public RealCluster(int nodes, string settings = "", long? heapBytes = null)
    {
        _settings = settings + "\n";
        _nodes = [.. Enumerable.Range(1, nodes).Select(Describe)];
        _folder.Write("cluster.conf", MembersConfig("e2e", Nodes) + _settings);
        foreach (var node in Nodes)
        {
            node.HeapBytes = heapBytes;
            File.WriteAllText(node.ConfigFile, NodeConfig(node.Name, node.DataDirectory));
        }
    }

    public IReadOnlyList<RealNode> Nodes => _nodes;

    public string Folder => _folder.Path;

    public string Endpoints => string.Join(',', Nodes.Select(node => node.ClientAddress));

    public IEnumerable<RealNode> Running => Nodes.Where(node => node.IsRunning);

    public static string MembersConfig(string id, IEnumerable<RealNode> nodes) =>
        ClusterSettings.Format(id, nodes.Select(node => new MemberContact(node.Name, node.PeerAddress, node.ClientAddress)));

    public static string NodeConfig(string name, string dataDirectory) =>
        $"include \"cluster.conf\"\nactorquorum.node {{ name = {name}, data-dir = \"{dataDirectory.Replace('\\', '/')}\" }}\n";

    public async Task StartAsync()
    {
        foreach (var node in Nodes.Where(node => !node.IsRunning))
            node.Start();
        await LeaderAsync();
    }

    /// <summary>Waits until all running nodes serve clients. Returns the leader that a majority of all members follows.</summary>
    public Task<RealNode> LeaderAsync() => Poll.GetAsync("a majority follows one leader", FindLeaderAsync, Describe);

    public async Task<RealNode> FollowerAsync()
    {
        var leader = await LeaderAsync();
        return Running.First(node => node != leader);
    }

    public string Describe() => string.Join("\n", Nodes.Select(node => $"--- {node.Name}: {node.Process}"));

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
            await node.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Configures an additional node without starting it. It is not an initial member, so its file lists only itself.</summary>
    public RealNode CreateNewcomer(string clusterName = "e2e")
    {
        var node = Describe(_nodes.Count + 1);
        _nodes.Add(node);
        _folder.Write(
            Path.GetFileName(node.ConfigFile),
            MembersConfig(clusterName, [node]) + _settings
            + NodeConfig(node.Name, node.DataDirectory).Replace("include \"cluster.conf\"\n", "", StringComparison.Ordinal));
        return node;
    }

    private RealNode Describe(int number) => new()
    {
        Name = $"n{number}",
        ClientAddress = FreePorts.Client(_basePort, number),
        PeerAddress = FreePorts.Peer(_basePort, number),
        ConfigFile = _folder.GetPath($"n{number}.conf"),
        DataDirectory = _folder.GetPath($"n{number}"),
    };

    private async Task<RealNode?> FindLeaderAsync()
    {
        var running = Running.ToArray();
        var answers = await Task.WhenAll(running.Select(node => node.StatusAsync()));
        var views = running.Zip(answers).Where(pair => pair.Second is { Leader: not 0 }).ToArray();
        var agreed = views.GroupBy(pair => (pair.Second!.Leader, pair.Second.RaftTerm)).MaxBy(group => group.Count());
        return agreed is null || agreed.Count() <= Nodes.Count / 2
            ? null
            : agreed.FirstOrDefault(pair => pair.Second!.Header.MemberId == agreed.Key.Leader).First;
    }
}
