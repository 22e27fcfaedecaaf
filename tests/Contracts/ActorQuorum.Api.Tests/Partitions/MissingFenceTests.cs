using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>The default search finds a holder that checks its lock, lease or leadership, and then writes without a fence.</summary>
[Trait("Length", "medium")]
public sealed class MissingFenceTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private static readonly Dictionary<string, Action<SimulatedCluster, SeededFaults, bool>> s_bugs = new()
    {
        ["a lock, with a write that its loss cancels"] = (cluster, faults, isFenced) => Count(cluster, faults, isFenced, ttlSeconds: 10),
        ["a lock that outlasts the other faults"] = (cluster, faults, isFenced) => Count(cluster, faults, isFenced, ttlSeconds: 60),
        ["a claim on a lease"] = Claim,
        ["a lock, with a write to a database"] = WriteToDatabase,
        ["the leader of embedded nodes"] = Lead,
    };

    public static TheoryData<string> Bugs => [.. s_bugs.Keys];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void The_bug_is_found(string bug) =>
        Fail((cluster, faults) => s_bugs[bug](cluster, faults, false), new()).InnerException.ShouldBeOfType<ShouldAssertException>();

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_fence_passes(string bug) =>
        FaultSearch.Run((cluster, faults) => s_bugs[bug](cluster, faults, true), new() { FirstSeed = 5, Seeds = 2 });

    [Fact]
    public void The_report_shows_the_late_write_and_the_keys()
    {
        var options = new SearchOptions { Faults = SearchFaults.ProgramCrashes };

        var report = Fail((cluster, faults) => Count(cluster, faults, isFenced: false, ttlSeconds: 10), options).Message;

        report.ShouldMatch(@"FAULT \w+ is killed, and the network delays its commit put 'count' = '\d' for");
        report.ShouldMatch(@"delayed commit put 'count' = '\d' → revision");
        report.ShouldMatch(@"the keys that remain:\n  'count' = '\d', revision \d+, written \d times\n");
    }

    /// <summary>Two workers count to six. The write is cancelled when the lock is lost, so a pause alone does not expose it.</summary>
    private static void Count(SimulatedCluster cluster, SeededFaults faults, bool isFenced, int ttlSeconds)
    {
        foreach (var name in new[] { "ann", "bob" })
        {
            cluster.StartProgram(name, async program =>
            {
                var locks = new QuorumLocks(program.Store, new() { TimeToLive = TimeSpan.FromSeconds(ttlSeconds) });
                for (var isDone = false; !isDone;)
                {
                    await using var held = await locks.AcquireAsync("counter");
                    var old = await program.Store.GetAsync("count");
                    var count = int.Parse(old?.Value.ToString() ?? "0", null);
                    isDone = count == 6;
                    var write = new StoreTransaction().Put("count", $"{count + 1}");
                    if (isFenced) write.WhenUnchanged("count", old?.ModRevision ?? 0);
                    Task writing = isDone ? Task.CompletedTask : program.Store.CommitAsync(write, held.Lost);
                    await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            });
        }

        faults.Run();
        cluster.Leader!.Content["count"].ShouldBe("6");
    }

    private static void Claim(SimulatedCluster cluster, SeededFaults faults, bool isFenced)
    {
        string[] jobs = ["a", "b", "c"];
        foreach (var name in new[] { "ann", "bob" })
        {
            cluster.StartProgram(name, async program =>
            {
                for (var store = program.Store; await store.CountAsync(StoreRange.StartingWith("results/")) < jobs.Length;)
                {
                    foreach (var job in jobs)
                    {
                        var lease = await program.Leases.GrantAsync(TimeSpan.FromSeconds(10));
                        var claim = await store.CommitAsync(new StoreTransaction()
                            .WhenMissing($"claims/{job}").WhenMissing($"results/{job}").Put($"claims/{job}", name, lease));
                        await Task.Delay(s_second);
                        if (!claim.IsCommitted || (await store.GetAsync($"claims/{job}"))?.ModRevision != claim.Revision) continue;
                        var result = new StoreTransaction().Put($"results/{job}", name);
                        await store.CommitAsync(isFenced ? result.WhenUnchanged($"claims/{job}", claim.Revision) : result);
                    }
                }
            });
        }

        faults.Run();
        cluster.Run(program => program.Store.RangeAsync(StoreRange.StartingWith("results/"))).Entries
            .ShouldAllBe(result => result.Version == 1);
    }

    private static void WriteToDatabase(SimulatedCluster cluster, SeededFaults faults, bool isFenced)
    {
        List<long> tokens = [];
        foreach (var name in new[] { "ann", "bob" })
        {
            cluster.StartProgram(name, async program =>
            {
                await using var held = await program.Locks.AcquireAsync("database");
                await Task.Delay(s_second);
                if (!held.IsHeld) return;
                await Task.Delay(TimeSpan.FromMilliseconds(2));
                if (!isFenced || held.FencingToken > tokens.LastOrDefault()) tokens.Add(held.FencingToken);
            });
        }

        faults.Run();
        tokens.ShouldBeInOrder();
    }

    private static void Lead(SimulatedCluster cluster, SeededFaults faults, bool isFenced)
    {
        var database = new Database(isFenced);
        EmbeddedNodeTests.StartAll(cluster, services => services.AddSingleton(database).AddLeaderHostedService<Reporter>());
        faults.Run();
        database.Terms.ShouldNotBeEmpty();
        database.Terms.ShouldBeInOrder();
    }

    public sealed class Database(bool isFenced)
    {
        public List<long> Terms { get; } = [];

        public async Task WriteAsync(long term)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(2));
            if (!isFenced || term >= Terms.LastOrDefault()) Terms.Add(term);
        }
    }

    public sealed class Reporter(Database database, LeaderTerm term) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var timer = new PeriodicTimer(2 * s_second);
            while (await timer.WaitForNextTickAsync(stoppingToken)) await database.WriteAsync(term.Number);
        }
    }
}
