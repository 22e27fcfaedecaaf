using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Xunit;

namespace JobQueue.Tests;

public class WorkQueueTests
{
    [Fact]
    public void Each_job_gets_one_result() => FaultSearch.Run((cluster, faults) =>
    {
        string[] ids = ["a", "b", "c", "d"];
        var producer = cluster.StartProgram("producer", async program =>
        {
            foreach (var id in ids) await CreateQueue(program).EnqueueAsync(id, 4);
        });
        cluster.StartProgram("ann", program => WorkAsync(CreateQueue(program), program));
        cluster.StartProgram("bob", program => WorkAsync(CreateQueue(program), program));

        faults.Run(until: () => producer.IsCompleted && cluster.Leader?.Content.Keys.Any(key => key.StartsWith('q')) == false);

        // A key's version counts its writes.
        Assert.Equal(ids.Select(id => ($"results/{id}", 1L)), ReadAll(cluster).Select(entry => ($"{entry.Key}", entry.Version)));
    });

    [Fact]
    public void The_job_of_a_dead_worker_returns_to_the_queue()
    {
        var cluster = StartWithJob(out var ann, CreateQueue);

        cluster.Crash(ann);
        cluster.RunFor(TimeSpan.FromSeconds(20));

        Assert.Equal([("results/a", "\"bob\"")], ReadAll(cluster).Select(entry => ($"{entry.Key}", $"{entry.Value}")));
    }

    [Theory]
    [InlineData(true, "\"bob\"", 1)]
    [InlineData(false, "\"ann\"", 2)]
    public void Only_the_fence_keeps_a_paused_worker_from_overwriting_the_result(bool isFenced, string result, long writes)
    {
        var cluster = StartWithJob(out var ann, program => isFenced ? CreateQueue(program) : new UnfencedQueue(program));

        cluster.Pause(ann, TimeSpan.FromSeconds(20));
        cluster.RunFor(TimeSpan.FromSeconds(30));

        Assert.Equal([(result, writes)], ReadAll(cluster).Select(entry => ($"{entry.Value}", entry.Version)));
    }

    [Fact]
    public void An_unreadable_job_fails_and_does_not_block_the_others()
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        cluster.Run(program => program.Store.PutAsync("queue/jobs/a", "not JSON"));
        cluster.Run(program => CreateQueue(program).EnqueueAsync("b", 1));

        cluster.StartProgram("ann", program => WorkAsync(CreateQueue(program), program));
        cluster.RunFor(TimeSpan.FromSeconds(5));

        var entries = ReadAll(cluster);
        Assert.Equal(["failures/a", "results/b"], entries.Select(entry => $"{entry.Key}"));
        Assert.Contains("'queue/jobs/a'", $"{entries[0].Value}");
    }

    private static WorkQueue<int, string> CreateQueue(ProgramContext program) =>
        new(program.Store, program.Store.AsJson<int>(), program.Store.AsJson<string>(), program.Time);

    // A job is a number of seconds, and its result is the name of its worker. Like most real work, its last step cannot be cancelled.
    private static Task WorkAsync(WorkQueue<int, string> queue, ProgramContext program) => queue.WorkAsync(
        async (seconds, _) =>
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), program.Time, CancellationToken.None);
            return program.Name;
        },
        CancellationToken.None);

    // Returns while ann is working on the job, and bob is idle.
    private static SimulatedCluster StartWithJob(out SimulatedProgram ann, Func<ProgramContext, WorkQueue<int, string>> createQueue)
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        cluster.Run(program => createQueue(program).EnqueueAsync("a", 4));
        ann = cluster.StartProgram("ann", program => WorkAsync(createQueue(program), program));
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.StartProgram("bob", program => WorkAsync(createQueue(program), program));
        return cluster;
    }

    private static IReadOnlyList<StoreEntry> ReadAll(SimulatedCluster cluster) =>
        cluster.Run(program => program.Store.RangeAsync(StoreRange.All)).Entries;

    private sealed class UnfencedQueue(ProgramContext program)
        : WorkQueue<int, string>(program.Store, program.Store.AsJson<int>(), program.Store.AsJson<string>(), program.Time)
    {
        protected override StoreTransaction WhileClaimed(HeldLease lease, string claim) => new();
    }
}
