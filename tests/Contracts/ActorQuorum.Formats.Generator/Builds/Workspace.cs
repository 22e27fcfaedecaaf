using ActorQuorum.Formats.Generator.Answers;

namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>A temporary directory in which a build runs nodes. All paths in its files are relative.</summary>
internal sealed class Workspace(Build build) : IDisposable
{
    private const string OverrideFile = "override.conf";

    private readonly Dictionary<int, ChildProcess> _running = [];
    private readonly Dictionary<int, Gateway> _gateways = [];

    public string Root { get; } = Directory.CreateTempSubdirectory("actorquorum-example-").FullName;

    public Gateway this[int node] => _gateways.TryGetValue(node, out var gateway) ? gateway : _gateways[node] = new(Ports.Client(node));

    public ChildProcess GetProcess(int node) => _running[node];

    /// <summary>Writes the configuration of a node. The data directory keeps its default location.</summary>
    public void Configure(int node, IEnumerable<int> members, string settings)
    {
        var lines = members.Select(n => $"  cluster.members.n{n} {{ peer = \"{Ports.Peer(n)}\", client = \"{Ports.Client(n)}\" }}\n");
        File.WriteAllText(
            Path.Combine(Root, $"n{node}.conf"),
            $"actorquorum {{\n  node.name = n{node}\n  cluster.id = example\n{string.Concat(lines)}  {settings}\n}}\n");
    }

    /// <summary>Runs a command to its end, and returns its output.</summary>
    public async Task<string> RunAsync(params IEnumerable<string> arguments)
    {
        using var process = build.Start(Root, arguments);
        await process.WaitForSuccessAsync();
        return $"{process.Output}\n{process.Errors}".Trim('\n');
    }

    /// <summary>Starts nodes, and waits until they can serve requests.</summary>
    public async Task StartAsync(params IReadOnlyList<int> nodes)
    {
        foreach (var node in nodes) _running.Add(node, build.Start(Root, ["run", "-c", $"n{node}.conf"]));
        foreach (var node in nodes) await WaitUntilReadyAsync(node);
    }

    /// <summary>Starts a node with additional settings, which apply to this run only.</summary>
    public async Task StartWithAsync(int node, string settings, params IEnumerable<string> arguments)
    {
        await File.WriteAllTextAsync(Path.Combine(Root, OverrideFile), $"include \"n{node}.conf\"\nactorquorum {{ {settings} }}\n");
        _running.Add(node, build.Start(Root, ["run", "-c", OverrideFile, .. arguments]));
        await WaitUntilReadyAsync(node);
        File.Delete(Path.Combine(Root, OverrideFile));
    }

    public async Task StopAsync(params IEnumerable<int> nodes)
    {
        foreach (var node in nodes)
        {
            await _running[node].QuitAsync();
            Kill(node);
        }
    }

    public void Kill(params IEnumerable<int> nodes)
    {
        foreach (var node in nodes)
        {
            if (_running.Remove(node, out var process)) process.Dispose();
            if (_gateways.Remove(node, out var gateway)) gateway.Dispose();
        }
    }

    public void Dispose()
    {
        Kill([.. _running.Keys]);
        Directory.Delete(Root, recursive: true);
    }

    private Task WaitUntilReadyAsync(int node) => Wait.UntilAsync(
        () =>
        {
            _running[node].ThrowIfExited();
            return this[node].IsReadyAsync();
        },
        $"n{node} is ready");
}
