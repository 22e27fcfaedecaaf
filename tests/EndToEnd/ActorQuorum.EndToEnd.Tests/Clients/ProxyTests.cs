using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Clients;

/// <summary>A client with one address, behind Debian's nginx and haproxy. <c>build.ps1 prove proxies</c> runs these tests.</summary>
[Trait("Length", "long")]
public sealed class ProxyTests
{
    private const int Writers = 8;

    /// <summary>Together they exceed nginx's limit for one request, and so for one stream of calls.</summary>
    private const int PutsOfPhase = 400;
    private const int ValueBytes = 4000;

    [ProxyTheory]
    [InlineData("nginx")]
    [InlineData("haproxy http")]
    [InlineData("haproxy tcp")]
    public async Task Calls_a_watch_and_a_lock_outlast_a_paused_and_a_killed_node(string kind)
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        var address = FreePorts.Client(FreePorts.BasePort(), 1);
        await using var proxy = StartProxy(kind, cluster, address);
        using var client = new QuorumClient(address);
        var first = await client.Store.PutAsync("start", "");
        await using var locks = new QuorumLocks(client.Store);
        var held = await locks.AcquireAsync("lock");
        var watching = client.Store.WatchAsync(StoreRange.StartingWith("keys/"), first)
            .SelectMany(revision => revision.Changes).Take((2 + cluster.Nodes.Count) * PutsOfPhase).ToListAsync().AsTask();

        await WriteAsync(client, "healthy");
        foreach (var node in cluster.Nodes)
        {
            Signals.Send(node.Process!.Id, Signals.Stop);
            try
            {
                await WriteAsync(client, $"{node.Name} paused", puts: 2 * Writers);
            }
            finally
            {
                Signals.Send(node.Process.Id, Signals.Continue);
            }

            await node.ReadAsync("start");
            await WriteAsync(client, $"{node.Name} resumed", puts: PutsOfPhase - (2 * Writers));
        }

        await (await cluster.LeaderAsync()).KillAsync();
        await WriteAsync(client, "killed");

        var changes = await watching.WaitAsync(TimeSpan.FromMinutes(1));
        changes.ShouldAllBe(change => change.Entry!.Version == 1);
        changes.Select(change => $"{change.Key}").ShouldBeUnique();
        held.IsHeld.ShouldBeTrue();
        proxy.Errors.ShouldNotContain("too large");
    }

    /// <summary>Each call must succeed within the default timeout.</summary>
    private static Task WriteAsync(QuorumClient client, string phase, int puts = PutsOfPhase) => Parallel.ForAsync(
        0, puts, new ParallelOptions { MaxDegreeOfParallelism = Writers }, async (number, stop) =>
        {
            var revision = await client.Store.PutAsync($"keys/{phase}/{number}", new byte[ValueBytes], cancellationToken: stop);
            (await client.Store.GetAsync($"keys/{phase}/{number}", cancellationToken: stop))!.ModRevision.ShouldBe(revision);
        });

    private static CliProcess StartProxy(string kind, RealCluster cluster, string address)
    {
        var file = Path.Combine(cluster.Folder, "proxy.conf");
        var nodes = cluster.Nodes.Select(node => node.ClientAddress).ToList();
        if (kind == "nginx")
        {
            File.WriteAllText(file, $$"""
                daemon off; master_process off; pid nginx.pid; events {}
                http {
                  access_log off;
                  client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;
                  upstream nodes { {{string.Concat(nodes.Select(node => $"server {node}; "))}} }
                  server { listen {{address}} http2; location / { grpc_pass grpc://nodes; } }
                }
                """);
            return CliProcess.StartProgram(CliProcess.Find("nginx")!, "-p", cluster.Folder, "-c", file, "-e", "stderr");
        }

        var http2 = kind == "haproxy http" ? "proto h2" : "";
        File.WriteAllLines(file,
        [
            "global", "maxconn 200", "listen nodes", $"mode {kind.Split(' ')[1]}", $"bind {address} {http2}",
            "timeout connect 5s", "timeout client 50s", "timeout server 50s", "option httpchk GET /readyz",
            .. nodes.Select((node, number) => $"server n{number} {node} {http2} check check-proto h1 inter 500ms fall 2"),
        ]);
        return CliProcess.StartProgram(CliProcess.Find("haproxy")!, "-db", "-f", file);
    }

    private sealed class ProxyTheoryAttribute : TheoryAttribute
    {
        public ProxyTheoryAttribute()
        {
            if (CliProcess.Find("nginx") is null || CliProcess.Find("haproxy") is null) Skip = "nginx or haproxy is not on the path.";
        }
    }
}
