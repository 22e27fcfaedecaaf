using System.Globalization;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>Six typical application bugs, each with its fix. No scenario specifies the fault that exposes its bug.</summary>
internal static class UserBugs
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    public static Dictionary<string, Action<SimulatedCluster, SeededFaults, bool>> All { get; } = new()
    {
        ["a lost update"] = LostUpdate,
        ["an ignored lock loss"] = IgnoredLockLoss,
        ["a gap between get and watch"] = GapBeforeWatch,
        ["a stale read"] = StaleRead,
        ["two writes without a transaction"] = TwoWrites,
        ["a retry that is not idempotent"] = BlindRetry,
    };

    private static void LostUpdate(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        foreach (var (turn, name) in new[] { "ann", "bob" }.Index())
        {
            cluster.StartProgram(name, async program =>
            {
                await Task.Delay(turn * s_second, program.Time);
                while (true)
                {
                    var old = await program.Store.GetAsync("guests");
                    var write = new StoreTransaction().Put("guests", $"{old?.Value} {name}");
                    if (isCorrect) write.WhenUnchanged("guests", old?.ModRevision ?? 0);
                    if ((await program.Store.CommitAsync(write)).IsCommitted) return;
                }
            });
        }

        faults.Run();
        Read(cluster, "guests").Split(' ', StringSplitOptions.RemoveEmptyEntries).Distinct().Count().ShouldBe(2);
    }

    private static void IgnoredLockLoss(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        List<long> writers = [];
        foreach (var name in new[] { "ann", "bob" })
        {
            cluster.StartProgram(name, async program =>
            {
                await using var held = await program.Locks.AcquireAsync("printer");
                for (var page = 0; page < 3 && (!isCorrect || held.IsHeld); page++)
                {
                    writers.Add(held.FencingToken);
                    await Task.Delay(s_second, program.Time);
                }
            });
        }

        faults.Run();
        writers.ShouldNotBeEmpty();
        writers.ShouldBeInOrder();
    }

    private static void GapBeforeWatch(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        string? cached = null;
        var writer = cluster.StartProgram("writer", async program =>
        {
            await Task.Delay(s_second, program.Time);
            await program.Store.PutAsync("price", "7");
        });
        cluster.StartProgram("cache", async program =>
        {
            var page = await program.Store.RangeAsync(StoreRange.Of("price"));
            cached = page.Entries.SingleOrDefault()?.Value.ToString();
            await foreach (var next in program.Store.WatchAsync(StoreRange.Of("price"), isCorrect ? page.Revision + 1 : 0))
                cached = next.Changes[^1].Entry?.Value.ToString();
        });

        faults.Run(until: () => writer.IsCompleted);
        cached.ShouldBe("7");
    }

    private static void StaleRead(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        var acknowledged = 0L;
        cluster.StartProgram("writer", program => RepeatAsync(program, async () => acknowledged = await program.Store.PutAsync("k", "v")));
        cluster.StartProgram("reader", program => RepeatAsync(program, async () =>
        {
            // A healthy follower learns of a commit with the next heartbeat, so only a fault makes this read stale.
            var known = acknowledged;
            await Task.Delay(s_second / 5, program.Time);
            var entry = await program.Store.GetAsync("k", isCorrect ? Consistency.Linearizable : Consistency.Serializable);
            (entry?.ModRevision ?? 0).ShouldBeGreaterThanOrEqualTo(known);
        }));

        faults.Run();

        static async Task RepeatAsync(ProgramContext program, Func<Task> work)
        {
            for (var round = 0; round < 10; round++)
            {
                await Task.Delay(program.Random.NextDouble() * s_second, program.Time);
                await work();
            }
        }
    }

    private static void TwoWrites(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        cluster.StartProgram("shop", async program =>
        {
            if (await program.Store.GetAsync("order") is not null) return;
            if (isCorrect)
            {
                await program.Store.CommitAsync(new StoreTransaction().Put("order", "1").Put("invoice", "1"));
                return;
            }

            await program.Store.PutAsync("order", "1");
            await program.Store.PutAsync("invoice", "1");
        });

        faults.Run();
        Read(cluster, "invoice").ShouldBe("1");
    }

    private static void BlindRetry(SimulatedCluster cluster, SeededFaults faults, bool isCorrect)
    {
        var starts = 0;
        cluster.StartProgram("till", async program =>
        {
            // A restart pays nothing, so only the retry can pay twice.
            if (starts++ > 0) return;
            while (true)
            {
                try
                {
                    var old = await program.Store.GetAsync("paid");
                    var sum = int.Parse(old?.Value.ToString() ?? "0", CultureInfo.InvariantCulture) + 5;
                    var write = new StoreTransaction().WhenUnchanged("paid", old?.ModRevision ?? 0).Put("paid", $"{sum}");
                    if (isCorrect) write.WhenMissing("receipt").Put("receipt", "");
                    await program.Store.CommitAsync(write);
                    return;
                }
                catch (QuorumException)
                {
                    await Task.Delay(s_second, program.Time);
                }
            }
        });

        faults.Run();
        Read(cluster, "paid").ShouldBeOneOf(starts > 1 ? ["", "5"] : ["5"]);
    }

    private static string Read(SimulatedCluster cluster, string key) => $"{cluster.Run(program => program.Store.GetAsync(key))?.Value}";
}
