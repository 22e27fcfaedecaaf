using System.Globalization;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

public sealed class ExactCounterTests
{
    [Fact]
    public async Task A_counter_without_error_handling_is_exact_although_its_leader_and_its_endpoint_are_killed()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        var leader = await cluster.LeaderAsync();
        using var client = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [.. cluster.Nodes.OrderBy(node => node != leader).Select(node => node.ClientAddress)],
            RequestTimeout = TimeSpan.FromMinutes(1),
        });

        // A key is refused until the cluster has write sessions.
        await Poll.GetAsync("the feature level has risen", TryKeyedWriteAsync, cluster.Describe);
        using var stop = new CancellationTokenSource();
        var (counted, puts) = (0, 0);
        var writing = Task.WhenAll(Enumerable.Range(0, 16).Select(writer => RepeatAsync(writer < 2 ? IncrementAsync : PutAsync)));
        await WaitForProgressAsync();

        await leader.KillAsync();

        await WaitForProgressAsync();
        await stop.CancelAsync();
        await writing;
        var (counter, put) = (await client.Store.GetAsync("counter"), await client.Store.GetAsync("put"));
        (counter!.Value.ToString(), put!.Version).ShouldBe(($"{counted}", puts));

        async Task RepeatAsync(Func<Task> write)
        {
            while (!stop.IsCancellationRequested) await write();
        }

        async Task IncrementAsync()
        {
            var current = await client.Store.GetAsync("counter");
            var next = int.Parse(current?.Value.ToString() ?? "0", CultureInfo.InvariantCulture) + 1;
            var outcome = await client.Store.CompareAndSetAsync("counter", current?.ModRevision ?? 0, $"{next}");
            if (outcome.IsCommitted) Interlocked.Increment(ref counted);
        }

        async Task PutAsync()
        {
            await client.Store.PutAsync("put", "");
            Interlocked.Increment(ref puts);
        }

        Task WaitForProgressAsync()
        {
            var goal = Volatile.Read(ref counted) + 20;
            return Poll.UntilAsync("the counter rises", () => counted >= goal || writing.IsCompleted, cluster.Describe);
        }

        async Task<object?> TryKeyedWriteAsync()
        {
            try
            {
                return await client.Store.WithIdempotencyKey("ready").PutAsync("ready", "");
            }
            catch (QuorumException e) when (e.Error == QuorumError.UpgradeNeeded)
            {
                return null;
            }
        }
    }
}
