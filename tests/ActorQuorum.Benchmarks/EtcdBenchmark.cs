using ActorQuorum.Benchmarks.Harness;

namespace ActorQuorum.Benchmarks;

/// <summary>Starts etcd and ActorQuorum with three processes each, and compares their puts and gets.</summary>
internal static class EtcdBenchmark
{
    public static async Task RunAsync(int rounds, string? only = null)
    {
        using ThreeProcesses etcd = new EtcdProcesses(), quorum = new QuorumProcesses();
        await etcd.StartAsync();
        await quorum.StartAsync();
        string[] clusters = [string.Join(',', etcd.Endpoints), string.Join(',', quorum.Endpoints)];
        Report.Line($"The first line of each pair is etcd.");
        foreach (var (kind, clients) in ((string, int)[])[("put", 64), ("put", 1), ("get", 64)])
            if (only is null || kind == only)
                await CompareBenchmark.RunAsync(kind, clients, rounds, clusters);
    }
}
