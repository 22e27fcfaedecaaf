using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>The things that happen to a service. Each ends with a comparison of its health and the truth.</summary>
internal sealed class Episodes(SimulatedCluster cluster, Application shop)
{
    private static readonly string[] s_badEdits =
    [
        "", " \n", "\"Discount\": 7}", "'{\"Discount\": 7}'", "{\"Discount\": 7", "{Discount: 7}", "7", "{\"Discount\": \"7%\"}",
        "[{\"Discount\": 7}]",
    ];

    private readonly Operator _operator = new(cluster, shop);

    public void Deploy(int times)
    {
        shop.View.BeginCounting();
        for (var i = 0; i < times; i++)
        {
            shop.AddHost();
            Wait(3 * cluster.Random.NextDouble());
            var old = shop.Hosts[0];
            cluster.Stop(old);
            cluster.RunUntil(() => !old.IsRunning, "the old host has stopped");
            shop.Hosts.Remove(old);
        }

        Wait(3);
        (shop.View.Overlaps, shop.View.Repeats).ShouldBe((0, 0));
        _operator.Check();
    }

    public void Hang()
    {
        var (name, token) = shop.Leader;
        var other = shop.Hosts.Find(host => host.Name != name)!;
        var kind = cluster.Random.Next(4);
        var seconds = kind == 0 ? 62 : 30;
        cluster.BlockPool(shop.Hosts.Find(host => host.Name == name)!, TimeSpan.FromSeconds(seconds));
        Wait(15);
        other.Run(shop.ListReplicasAsync).ShouldBe([other.Name]);
        if (kind > 1) cluster.Run(program => TakeLockAsync(program.Store, revokes: kind == 2));
        Wait(kind == 0 ? 44 : 6);
        (shop.Leader.Host, token.IsCancellationRequested).ShouldBe(kind == 1 ? (name, false) : (other.Name, true));
        Wait(12);
        token.IsCancellationRequested.ShouldBe(kind != 1);
        _operator.Check();
    }

    public void Outage()
    {
        shop.EmptyLists = 0;
        var seconds = 4 + ((cluster.Seed % 3 == 0 ? 16 : 2) * cluster.Random.NextDouble());
        var isPause = cluster.Random.Next(3) == 0;
        foreach (var node in cluster.Nodes)
        {
            if (isPause) cluster.Pause(node, TimeSpan.FromSeconds(seconds));
            else cluster.Crash(node);
        }

        Wait(seconds);
        foreach (var node in cluster.Nodes.Where(_ => !isPause)) cluster.Restart(node);
        Wait(15);
        shop.EmptyLists.ShouldBe(0);
        _operator.Check();
    }

    public void Edit()
    {
        var discount = 10 + cluster.Random.Next(80);
        var good = $"// The sale.\n{{ \"Discount\": {discount}, }}";
        foreach (var text in new[] { good, s_badEdits[cluster.Random.Next(s_badEdits.Length)], good })
        {
            cluster.Run(program => program.Store.PutAsync("settings/Prices", text));
            Wait(1);
            shop.Hosts[0].Run(async program =>
            {
                Application.GetDiscount(program).ShouldBe(discount, text);
                var report = await Application.CheckAsync(program.Services, isProjection: false);
                report.Status.ShouldBe(text == good ? HealthStatus.Healthy : HealthStatus.Degraded, text);
            });
        }
    }

    public void LoseDatabase()
    {
        shop.View.IsDown = true;
        Wait(5 + cluster.Random.Next(20));
        shop.View.IsDown = false;
        Wait(15);
        _operator.Check();
    }

    /// <summary>The SQL database returns to a backup. It can catch up unless events have been deleted since.</summary>
    public void RestoreDatabase()
    {
        shop.Table.SaveBackup();
        Wait(1 + cluster.Random.Next(8));
        shop.Table.RestoreBackup();
        Wait(3);
        _operator.Check(tableReason: shop.Deletes ? "cannot catch up" : null);
    }

    public void Repair()
    {
        _operator.Repair(Application.Ids[cluster.Random.Next(Application.Ids.Length)]);
        _operator.Check("import", tableReason: shop.Deletes ? "deleted events" : null);
    }

    public void Export() => _operator.ExportWhileSaving();

    /// <summary>The hosts keep running, or start again afterwards.</summary>
    public void Restore()
    {
        var backup = ForeignClusterNode.SaveBackup(cluster);
        Wait(6);
        var stopped = shop.Hosts.FindAll(_ => cluster.Random.Next(2) == 0);
        stopped.ForEach(cluster.Crash);
        foreach (var node in cluster.Nodes) cluster.Crash(node);
        cluster.Successor = cluster.RestoreBackup(cluster.Nodes[0], backup);
        cluster.Successor.Start();
        stopped.ForEach(cluster.Restart);
        Wait(25);
        _operator.Check("restore", tableReason: "restore");
    }

    private async Task TakeLockAsync(QuorumStore store, bool revokes)
    {
        var held = (await store.RangeAsync(StoreRange.StartingWith($"leader-{shop.Name}/"))).Entries.MinBy(key => key.CreateRevision)!;
        if (revokes) await store.Leases.RevokeAsync(held.Lease);
        else await store.DeleteAsync(held.Key);
    }

    private void Wait(double seconds) => cluster.RunFor(TimeSpan.FromSeconds(seconds));
}
