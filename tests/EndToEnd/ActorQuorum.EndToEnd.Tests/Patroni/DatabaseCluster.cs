using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>Three PostgreSQL servers with synchronous replication. Patroni elects their leader through etcd's API.</summary>
internal sealed class DatabaseCluster : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly ScratchFolder _folder = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };
    private readonly string _endpoints;

    /// <param name="endpoints">Client addresses of the etcd or ActorQuorum cluster that stores Patroni's state.</param>
    public DatabaseCluster(string endpoints)
    {
        _endpoints = endpoints;
        var basePort = FreePorts.BasePort();
        Nodes = [.. Enumerable.Range(1, 3).Select(number => new DatabaseNode(
            $"pg{number}", Path.Combine(_folder.Path, $"pg{number}"),
            FreePorts.Client(basePort, number), FreePorts.Peer(basePort, number)))];
    }

    public IReadOnlyList<DatabaseNode> Nodes { get; }

    public async Task StartAsync()
    {
        foreach (var node in Nodes)
        {
            await node.ConfigureAsync(_endpoints);
            node.Start();
        }
    }

    /// <summary>Waits until a leader accepts writes.</summary>
    /// <param name="except">A node that was killed. Patroni lists it as the leader until its lease expires.</param>
    public Task<DatabaseNode> LeaderAsync(DatabaseNode? except = null) => Poll.GetAsync(
        "PostgreSQL has a leader",
        async () => await MembersAsync() is { } members
            && members.SingleOrDefault(member => member.IsLeader && member.Name != except?.Name) is { } leader
            ? Nodes.Single(node => node.Name == leader.Name)
            : null,
        ToString,
        Timeout);

    /// <summary>Waits until one server is the leader and the others replicate from it, one of them synchronously.</summary>
    public Task WaitForReplicationAsync() => Poll.UntilAsync("all PostgreSQL servers replicate", async () =>
        await MembersAsync() is { } members
            && members.Length == Nodes.Count
            && members.All(member => member.State == "running" && member.Timeline == members[0].Timeline)
            && members.Select(member => member.Role).Order().SequenceEqual(["leader", "replica", "sync_standby"]),
        ToString,
        Timeout);

    public override string ToString() => string.Join('\n', Nodes);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.DisposeAsync().AsTask()));
        _http.Dispose();
        _folder.Dispose();
    }

    /// <summary>Returns the members from a running Patroni, or null if none answers.</summary>
    private async Task<Member[]?> MembersAsync()
    {
        try
        {
            var node = Nodes.First(node => node.IsRunning);
            return (await _http.GetFromJsonAsync<View>($"http://{node.ApiAddress}/cluster"))!.Members;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    private sealed record View(Member[] Members);

    private sealed record Member(string Name, string Role, string State, int? Timeline)
    {
        public bool IsLeader => Role == "leader" && State == "running";
    }
}
