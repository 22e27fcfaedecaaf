using ActorQuorum.Chaos.Checks;
using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using Akka.Cluster;

namespace ActorQuorum.Chaos.Driver;

/// <summary>Injects faults into one cluster. After each fault, it waits until the cluster is whole, and checks the history.</summary>
internal sealed class ClusterRun(ProcessCluster cluster, string name)
{
    private const double LimitSeconds = 300;

    // Evidence that the cluster is whole must be this recent.
    private const double RecentSeconds = 3;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Stops at the first violation, so that its cause is near the end of the logs.</summary>
    public async Task RunAsync(Fault[] faults)
    {
        try
        {
            await RecoverAsync();
            foreach (var (index, fault) in faults.Index())
            {
                Console.WriteLine($"{DateTime.Now:HH:mm:ss} {name}, fault {index + 1} at {Journal.Now:F0}: {fault}");
                var recovery = fault.Kind == FaultKind.Pause ? await PauseAsync(fault) : await PartitionAsync(fault);
                if (HasViolation()) return;
                await RecoverAsync();
                cluster.Journal.Write(recovery);
                if (HasViolation()) return;
            }
        }
        catch (TimeoutException error)
        {
            Console.WriteLine($"{name} stops: {error.Message}");
            cluster.Journal.Write(new Stall($"{name}: {error.Message}"));
        }
    }

    private bool HasViolation()
    {
        if (new RunReport([cluster.Observe()]).Violations is not [var first, ..]) return false;
        Console.WriteLine($"{name} stops: {first}");
        return true;
    }

    private async Task<Recovery> PartitionAsync(Fault fault)
    {
        await cluster.Network.CutAsync(fault.ClusterCuts, fault.QuorumCuts);
        var start = Journal.Now;
        var hasLostQuorum = false;
        await HoldAsync(fault, start, async history =>
        {
            if (fault.Kind != FaultKind.QuorumLossAfterDecision || hasLostQuorum || FindWinner(history, start) is not { } winner) return;
            hasLostQuorum = true;
            await cluster.Network.CutAsync(fault.ClusterCuts, [.. Link.All.Where(link => link.Low == winner || link.High == winner)]);
        });
        var healed = Journal.Now;
        await cluster.Network.CutAsync([], []);
        return new(fault.Kind, fault.ToString(), start, healed, hasLostQuorum);
    }

    private async Task<Recovery> PauseAsync(Fault fault)
    {
        var owner = fault.PausedJob is { } job ? cluster.Observe().LatestWork[job].Process : null;
        MemberProcess[] paused =
            [.. cluster.Processes.Where(process => process.Name == owner || fault.PausedMembers.Contains(process.Member))];
        var start = Journal.Now;
        foreach (var process in paused) process.Pause();
        await HoldAsync(fault, start, _ => Task.CompletedTask);
        var healed = Journal.Now;
        foreach (var process in paused.Intersect(cluster.Processes))
        {
            cluster.Journal.Write(new Pause(start), process.Name);
            process.Resume();
        }

        return new(fault.Kind, fault.ToString(), start, healed, HasLostQuorumAfterDecision: false);
    }

    private Task HoldAsync(Fault fault, double start, Func<History, Task> react)
    {
        string[] processes = [.. cluster.Processes.Select(process => process.Name)];
        var owner = fault.PausedJob is null ? null : cluster.Observe().LatestWork[fault.PausedJob].Process;
        return WaitAsync(async history =>
        {
            await react(history);
            if (Journal.Now < start + fault.Seconds) return "the fault has not ended";
            if (!fault.WaitsForEffect) return null;
            if (processes.All(process => history.FindDowning(process) is null)) return "no member is downed";

            // The job cannot move if a busy machine has made the quorum's majority shut down.
            return owner is not null && history.LatestWork[fault.PausedJob!].Process == owner && cluster.Processes.Count == processes.Length
                ? $"{fault.PausedJob} does not move"
                : null;
        });
    }

    /// <summary>Returns the member that first downed others while it stayed Up, or null.</summary>
    private int? FindWinner(History history, double since) => history.All<View>()
        .Where(view => view.Time > since && view.IsUp && view.Members.ContainsValue(MemberStatus.Down))
        .OrderBy(view => view.Time)
        .Select(view => cluster.Processes.FirstOrDefault(process => process.Name == view.Process))
        .FirstOrDefault(process => process is not null && history.FindDowning(process.Name) is null)?.Member;

    private Task RecoverAsync()
    {
        var healed = Journal.Now;
        return WaitAsync(history =>
        {
            cluster.StartMissing();
            string[] running = [.. cluster.Processes.Select(process => process.Name)];
            return Task.FromResult(RecoveryCheck.FindObstacle(history, running, Math.Max(healed, Journal.Now - RecentSeconds)));
        });
    }

    private async Task WaitAsync(Func<History, Task<string?>> findObstacle)
    {
        var deadline = Journal.Now + LimitSeconds;
        while (await findObstacle(cluster.Observe()) is { } obstacle)
        {
            if (Journal.Now > deadline) throw new TimeoutException($"after {LimitSeconds} s, {obstacle}");
            await Task.Delay(s_pollInterval);
        }
    }
}
