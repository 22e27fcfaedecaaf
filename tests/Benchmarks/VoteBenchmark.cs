using ActorQuorum.Benchmarks.Harness;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Measures how long three processes take to elect a master: at startup, after the master is killed, and after the master leaves.
/// A measurement ends when the last node has logged its new master.
/// </summary>
internal static class VoteBenchmark
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdleSettle = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan IdleDuration = TimeSpan.FromSeconds(10);

    public static async Task RunAsync(int rounds)
    {
        var (starts, kills, departures) = (new List<double>(), new List<double>(), new List<double>());
        for (var round = 0; round < rounds; round++)
        {
            using var network = new VotingProcesses();
            starts.Add(await StartAsync(network));
            kills.Add(await StopMasterAsync(network, static (node, at) => node.Kill(at)));
            await RestartMissingNodeAsync(network);
            departures.Add(await StopMasterAsync(network, static (node, at) => node.Leave(at)));
        }

        Print("vote, three nodes started together, common master after the first discovery window", starts);
        Print("vote, master killed, next master known to both others", kills);
        Print("vote, master left, next master known to both others", departures);
        await IdleAsync();
    }

    private static void Print(string what, List<double> seconds) => Report.Line(
        $"{what}: median {Report.Median(seconds):0.000} s, p95 {Report.Percentile(seconds, 0.95):0.000} s, ",
        $"max {seconds.Max():0.000} s of {seconds.Count}");

    private static async Task<double> StartAsync(VotingProcesses network)
    {
        foreach (var name in (string[])["A", "B", "C"]) network.Start(name);
        var windowEnds = TimeSpan.MaxValue;
        foreach (var node in network.Running) windowEnds = Min(windowEnds, await node.WaitForLineAsync("is listening on") + Window);
        return (await WaitForAgreementAsync(network) - windowEnds).TotalSeconds;
    }

    private static async Task<double> StopMasterAsync(VotingProcesses network, Action<VotingProcess, StopTime> end)
    {
        await Task.Delay(Settle);
        var master = network.Running.Single(node => node.Name == network.Running[0].Master);
        network.Running.Remove(master);
        var at = new StopTime();
        end(master, at);
        return await WaitForNewMasterAsync(network, at.Time, master.Name);
    }

    private static async Task RestartMissingNodeAsync(VotingProcesses network)
    {
        var missingName = ((string[])["A", "B", "C"]).Single(name => network.Running.All(node => node.Name != name));
        var master = network.Running[0].Master;
        var restartedNode = network.Start(missingName);
        await restartedNode.WaitForLineAsync($"set {master} as new master");
    }

    /// <summary>
    /// Returns the time at which all nodes agreed on a master. On a busy machine, two groups of nodes may each elect their own master
    /// first.
    /// </summary>
    private static async Task<TimeSpan> WaitForAgreementAsync(VotingProcesses network)
    {
        foreach (var node in network.Running) await node.WaitForLineAsync("as new master");
        for (var attempt = 0; attempt < 1500; attempt++)
        {
            (string? Name, TimeSpan At)[] masters = [.. network.Running.Select(node => node.LatestMaster)];
            if (masters.All(set => set.Name == masters[0].Name)) return masters.Max(set => set.At);
            await Task.Delay(20);
        }

        throw new TimeoutException("the nodes never agreed on a master");
    }

    private static async Task<double> WaitForNewMasterAsync(VotingProcesses network, TimeSpan since, string oldMaster)
    {
        var last = TimeSpan.MinValue;
        string? master = null;
        foreach (var node in network.Running)
        {
            var (found, at) = await node.WaitForMasterAsync(since, oldMaster);
            if ((master ??= found) != found) throw new InvalidOperationException($"{node.Name} has {found} as master, another {master}");
            last = at > last ? at : last;
        }

        return (last - since).TotalSeconds;
    }

    private static async Task IdleAsync()
    {
        using var network = new VotingProcesses();
        await StartAsync(network);
        await Task.Delay(IdleSettle);
        TimeSpan[] oldMaster = [.. network.Running.Select(node => node.ProcessorTime)];
        await Task.Delay(IdleDuration);
        for (var i = 0; i < oldMaster.Length; i++)
        {
            var node = network.Running[i];
            Report.Line(
                $"vote, idle, {(node.Name == node.Master ? "master" : "slave")}: ",
                $"{(node.ProcessorTime - oldMaster[i]) / IdleDuration * 100:0.00} % of a core, {node.MemoryBytes / 1e6:0} MB");
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
