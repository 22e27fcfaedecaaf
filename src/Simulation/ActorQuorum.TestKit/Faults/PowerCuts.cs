using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Crash-point testing for the simulator: repeatedly cuts the power of a random node just before a specific disk operation, and often again
/// during the recovery that follows. This reaches short windows, such as the one between a rename and the directory flush, that randomly
/// timed crashes would miss.
/// </summary>
internal sealed class PowerCuts(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions)
{
    private const int MaxSkippedCalls = 4;
    private const int MaxCallsDuringStart = 24;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxDowntime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Each power cut targets an operation whose description contains one of these words, chosen at random. Otherwise nearly every cut
    /// would hit a write or flush of the log. The empty string matches any operation.
    /// </summary>
    private static readonly string[] s_operationKeywords =
        ["", "create", "rename", "delete", "delete", "directory", "snapshot", ValueFiles.Suffix, ValueFiles.IndexSuffix];

    /// <summary>
    /// Arranges for the power to fail at a later disk operation of a node, and calls <paramref name="failed"/> when it does. The caller
    /// must then crash the node, after that operation has returned.
    /// </summary>
    public static void SchedulePowerCut(SimulatedCluster cluster, SplitMix64 random, SimulatedNode node, Func<bool> mayFail, Action failed)
    {
        var word = random.Pick(s_operationKeywords);
        var callsToSkip = random.Below(MaxSkippedCalls);
        node.Disk.LosesPowerAt = call =>
        {
            var isTarget = SimulatedProcess.Running == node.Process && call.Contains(word);
            if (!isTarget || !mayFail() || callsToSkip-- > 0) return false;
            cluster.TraceFault($"the power of {node.Name} fails before it can {call.Replace('\\', '/')}");
            failed();
            return true;
        };
    }

    /// <summary>Half of the time, restarts a crashed node and cuts its power again during recovery.</summary>
    public static void InterruptStart(SimulatedCluster cluster, SplitMix64 random, SimulatedNode node)
    {
        if (random.OneIn(2)) return;
        node.Disk.LosePowerAfter((int)random.Below(MaxCallsDuringStart));
        try
        {
            cluster.Restart(node);
        }
        catch (IOException failure)
        {
            // The power cut causes this exception. If a bug caused it instead, the node's next start, which is not interrupted here, fails
            // the test.
            cluster.TraceFault($"the start of {node.Name} ends with {failure.GetType().Name}");
        }

        cluster.Crash(node, random.PickCrashMode());
    }

    public void Begin() => after(random.Below(s_maxPause), () =>
    {
        var node = random.Pick(cluster.Nodes);
        if (node.IsRunning) SchedulePowerCut(cluster, random, node, () => IsUp(node), () => after(TimeSpan.Zero, () => Cut(node)));
        Begin();
    });

    private bool IsUp(SimulatedNode node) => !actions.IsDown(node) && !node.IsOutOfService;

    private void Cut(SimulatedNode node)
    {
        if (!IsUp(node)) return;
        actions.TakeDown(node, random.PickCrashMode(), random.Below(s_maxDowntime));
        InterruptStart(cluster, random, node);
    }
}
