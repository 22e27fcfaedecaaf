using System.Globalization;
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

    public async Task<long> GetLastIndexAsync(int node) => Gateway.Number((await this[node].CallAsync("maintenance/status"))["raftIndex"]);

    /// <summary>Adds log entries that change nothing, until each node's snapshot covers all earlier entries.</summary>
    public async Task WaitForSnapshotsAsync(params int[] nodes)
    {
        var index = await GetLastIndexAsync(nodes[0]);
        await Wait.UntilAsync(
            async () =>
            {
                await this[nodes[0]].CallAsync("kv/deleterange", new { key = "missing"u8.ToArray() });
                return nodes.All(node => GetSnapshotIndex(node) >= index);
            },
            $"the snapshots cover entry {index}");
    }

    /// <summary>Throws if a snapshot covers an entry after <paramref name="index"/>, which a reader would then not replay.</summary>
    public void RequireLogAfter(long index, params int[] nodes)
    {
        if (nodes.Max(GetSnapshotIndex) is var covered && covered > index)
            throw new InvalidOperationException($"A snapshot covers entry {covered}, but the log's tail should begin after entry {index}.");
    }

    /// <summary>Records a node's content once it has compacted its journal's history, because its answers change until then.</summary>
    public async Task<string> RecordCompactedAsync(int node)
    {
        await Wait.UntilAsync(
            async () => await History.ReadAsync(this[node]) is [var newest, var oldest, ..]
                && oldest.EndsWith(newest, StringComparison.Ordinal),
            "the journal's history is compacted");
        return await Transcript.RecordAsync(this[node], ["cluster", "history"]);
    }

    public void Dispose()
    {
        Kill([.. _running.Keys]);
        Directory.Delete(Root, recursive: true);
    }

    private long GetSnapshotIndex(int node) =>
        Directory.GetFiles(Path.Combine(Root, "data", $"n{node}"), "*.snap", SearchOption.AllDirectories)
            .Select(file => long.Parse(Path.GetFileNameWithoutExtension(file), CultureInfo.InvariantCulture)).DefaultIfEmpty().Max();

    private Task WaitUntilReadyAsync(int node) => Wait.UntilAsync(
        () =>
        {
            _running[node].ThrowIfExited();
            return this[node].IsReadyAsync();
        },
        $"n{node} is ready");
}
