using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Kills the leader again and again while plain etcd clients write on the followers. The clients never retry. Each client has its own key,
/// whose version must equal the number of its writes.
/// </summary>
internal static class ExactlyOnceBenchmark
{
    private const int Writers = 64;
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_loadBeforeKill = TimeSpan.FromMilliseconds(200);

    public static async Task RunAsync(int kills)
    {
        using var cluster = new QuorumProcesses("actorquorum.snapshot.entries = 10000");
        await cluster.StartAsync();
        var (written, failed) = (new long[Writers], 0);
        for (var kill = 0; kill < kills; kill++)
        {
            var leader = await cluster.FindLeaderAsync();
            Endpoint[] followers = [.. cluster.Endpoints.Where((_, i) => i != leader).Select(address => new Endpoint(address))];
            foreach (var follower in followers) await WaitUntilWritableAsync(follower);
            using var stop = new CancellationTokenSource();
            var writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
            {
                while (!stop.IsCancellationRequested)
                {
                    if (await TryPutAsync(followers[writer % 2], $"writer/{writer}")) written[writer]++;
                    else Interlocked.Increment(ref failed);
                }
            }));
            await Task.Delay(s_loadBeforeKill);
            cluster.Kill(leader);
            await stop.CancelAsync();
            await writing;
            foreach (var follower in followers) follower.Dispose();
            cluster.Start(leader);
        }

        using var client = new QuorumClient(cluster.Endpoints);
        var stored = await Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => client.Store.GetAsync($"writer/{writer}")));
        long[] surplus = [.. stored.Select((entry, writer) => (entry?.Version ?? 0) - written[writer])];
        Report.Line(
            $"once, {kills} kills of the leader under {Writers} writers on the followers: {written.Sum()} writes, {failed} failed, ",
            $"{surplus.Where(count => count > 0).Sum()} surplus, {-surplus.Where(count => count < 0).Sum()} lost");
    }

    private static async Task WaitUntilWritableAsync(Endpoint node)
    {
        using var deadline = new CancellationTokenSource(6 * s_timeout);
        while (!await TryPutAsync(node, "ready")) await Task.Delay(50, deadline.Token);
    }

    private static async Task<bool> TryPutAsync(Endpoint node, string key)
    {
        try
        {
            await ThreeProcesses.PutAsync(node, key, s_timeout);
            return true;
        }
        catch (CallFailedException)
        {
            return false;
        }
    }
}
