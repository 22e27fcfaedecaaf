using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>Cuts the power of a node at one of its disk calls, and often again at a call of its next start.</summary>
internal sealed class PowerCuts(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions)
{
    private const int MaxPassedCalls = 4;
    private const int MaxCallsOfStart = 24;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxDowntime = TimeSpan.FromSeconds(1);

    /// <summary>Nearly all calls write or flush the log, so a cut first draws a word of the call that it waits for.</summary>
    private static readonly string[] s_calls =
        ["", "create", "rename", "delete", "delete", "directory", "snapshot", ValueFiles.Suffix, ValueFiles.IndexSuffix];

    /// <summary>Lets the power fail at a later call of a node. The caller must then crash the node, after that call has ended.</summary>
    public static void Aim(SimulatedCluster cluster, SplitMix64 random, SimulatedNode node, Func<bool> mayFail, Action failed)
    {
        var word = s_calls[random.Below(s_calls.Length)];
        var passedCalls = random.Below(MaxPassedCalls);
        node.Disk.LosesPowerAt = call =>
        {
            var isAimedAt = SimulatedProcess.Running == node.Process && call.Contains(word, StringComparison.Ordinal);
            if (!isAimedAt || !mayFail() || passedCalls-- > 0) return false;
            cluster.TraceFault($"the power of {node.Name} fails before it can {call.Replace('\\', '/')}");
            failed();
            return true;
        };
    }

    /// <summary>In half of all cases, starts a crashed node and cuts its power again.</summary>
    public static void InterruptStart(SimulatedCluster cluster, SplitMix64 random, SimulatedNode node)
    {
        if (random.Below(2) == 0) return;
        node.Disk.LosePowerAfter((int)random.Below(MaxCallsOfStart));
        try
        {
            cluster.Restart(node);
        }
        catch (IOException failure)
        {
            // Any other cause also fails the next start.
            cluster.TraceFault($"the start of {node.Name} ends with {failure.GetType().Name}");
        }

        cluster.Crash(node, DrawMode(random));
    }

    public void Begin() => after(random.Between(TimeSpan.Zero, s_maxPause), () =>
    {
        var node = cluster.Nodes[(int)random.Below(cluster.Nodes.Count)];
        if (node.IsRunning) Aim(cluster, random, node, () => IsUp(node), () => after(TimeSpan.Zero, () => Cut(node)));
        Begin();
    });

    private static CrashMode DrawMode(SplitMix64 random) => (CrashMode)random.Below(Enum.GetValues<CrashMode>().Length);

    private bool IsUp(SimulatedNode node) => !actions.IsDown(node) && !node.IsOutOfService;

    private void Cut(SimulatedNode node)
    {
        if (!IsUp(node)) return;
        actions.TakeDown(node, DrawMode(random), random.Between(TimeSpan.Zero, s_maxDowntime));
        InterruptStart(cluster, random, node);
    }
}
