using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster;

// Injects data corruption into a node's memory, and simulates the automatic repair in which a corrupt node deletes its data and rejoins the
// cluster.
public sealed partial class SimulatedCluster
{
    private static readonly TimeSpan s_repairTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_valueCheckPeriod = TimeSpan.FromMilliseconds(250);
    private readonly SortedSet<string> _corruptKeys = new(StringComparer.Ordinal);

    /// <summary>The number of nodes that have deleted their data, and have not started again yet.</summary>
    internal int RepairsInProgress { get; private set; }

    /// <summary>Whether the members have different values because of flipped bits.</summary>
    internal bool HasCorruption
    {
        get
        {
            var members = _corruptKeys.Count == 0 ? [] : Members;
            return _corruptKeys.Any(key => members.Select(node => node.ReadChecksum(key)).Distinct().Count() > 1);
        }
    }

    /// <summary>Flips a bit in the value of a key in the memory of one node. Its log and the other nodes do not change.</summary>
    /// <param name="node">The node. It must be running.</param>
    /// <param name="key">The key. It must have a value that is not empty.</param>
    public void FlipBit(SimulatedNode node, string key)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault($"a bit of {key} flips on {node.Name}");
        node.FlipBit(key);
        Invariants.Recorder?.FaultInjected("flip-bit", node);
        _corruptKeys.Add(key);
        Coverage.FlippedBits++;
    }

    /// <summary>
    /// Runs until each member can read all its live values, and has reclaimed most of the disk space of its obsolete values.
    /// </summary>
    /// <exception cref="TimeoutException">A member did not reach that state in time.</exception>
    internal void RunUntilValueFilesAreHealthy(double withinSeconds)
    {
        // The check reads all values, so it is too slow for every step.
        var deadline = Now + TimeSpan.FromSeconds(withinSeconds);
        while (Members.Select(node => node.Values.FindProblem()).FirstOrDefault(problem => problem is not null) is { } problem)
        {
            if (Now >= deadline) throw new TimeoutException($"after {withinSeconds} virtual seconds, {problem}\n{Describe()}");
            RunFor(s_valueCheckPeriod);
        }
    }

    /// <summary>Restarts a node with an empty disk after it has found its data unusable, as <see cref="QuorumNode"/> does.</summary>
    private void Repair(SimulatedNode node)
    {
        var actors = node.Actors;
        Simulation.After(TimeSpan.Zero, () =>
        {
            // The node has crashed or restarted since it asked for the repair.
            if (node.Actors != actors) return;

            // A repair is justified only by a flipped bit, or by a data directory that was rolled back to a stale copy. In the second case,
            // KnownIncarnation is not zero: it is the ID of the newer directory that the leader has on record for this node.
            if (!HasCorruption && node.Machine.KnownIncarnation == 0)
                throw new GuaranteeViolationException("OnlyDamageIsRepaired", $"{node.Name} discarded an undamaged state");
            Crash(node, CrashMode.ProcessOnly);

            // Lift any limit on the disk's free space.
            FillDisk(node, long.MaxValue);
            if (node.IsDurable) Reset(node);
            Coverage.Repairs++;
            RepairsInProgress++;
            Simulation.After(s_repairTime, () =>
            {
                RepairsInProgress--;
                if (!node.HasProcess && !node.IsOutOfService) Restart(node);
            });
        });
    }
}
