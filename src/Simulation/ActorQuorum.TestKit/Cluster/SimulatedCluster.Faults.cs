using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster;

// Process and disk faults that a test can inject into a simulated node: crashes, pauses, failed flushes, and full or lost disks. A node
// that a program embeds shares that program's process.
public sealed partial class SimulatedCluster
{
    /// <summary>Terminates a node's process, like kill -9 or a power failure.</summary>
    /// <param name="node">The node.</param>
    /// <param name="mode">The effect on bytes that were not flushed.</param>
    public void Crash(SimulatedNode node, CrashMode mode = CrashMode.LoseUnsynced)
    {
        RequireInCluster(node);
        TraceFault($"crash {node.Name} {mode}");
        node.Program?.Current.Crash();
        node.Crash(mode);
        FailDisconnectedRequests();
    }

    /// <summary>Asks a node to transfer its leadership, if it is the leader.</summary>
    /// <param name="node">The node.</param>
    public void HandOver(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault("hand-over", node, $"hand over {node.Name}");
        node.Actors?.HandOver();
    }

    /// <summary>Stops a node gracefully: pending requests are completed or failed, and the log is closed.</summary>
    /// <param name="node">The node.</param>
    public void Stop(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node.Program is { } program)
        {
            Stop(program);
            return;
        }

        TraceFault("stop", node, $"stop {node.Name}");
        node.Stop(() =>
        {
            Coverage.CleanStops++;
            Crash(node, CrashMode.ProcessOnly);
        });
    }

    /// <summary>Starts a stopped node.</summary>
    /// <param name="node">
    /// The node. Start a node from <see cref="Add"/> with <see cref="Join"/> first, or it bootstraps a cluster of its own, and the test
    /// fails with two leaders.
    /// </param>
    /// <exception cref="IOException">The node's data is corrupt, so it does not start.</exception>
    public void Restart(SimulatedNode node)
    {
        RequireInCluster(node);
        RequireCrashed(node);
        TraceFault($"restart {node.Name}");
        if (node.Program is { } program) Restart(program);
        else node.Start();
    }

    /// <summary>Suspends a node's process. Incoming messages are queued until it resumes.</summary>
    /// <param name="node">The node.</param>
    /// <param name="duration">The length of the pause in virtual time.</param>
    public void Pause(SimulatedNode node, TimeSpan duration)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault($"pause {node.Name} for {duration.TotalMilliseconds:F0} ms");
        node.Pause(duration);
        node.Program?.Process.Pause(duration);
        Invariants.Recorder?.Paused(node, duration);
    }

    /// <summary>Makes the node's next flush fail. The node must then stop itself.</summary>
    /// <param name="node">The node.</param>
    public void FailNextFlush(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault("flush-fails", node, $"the next flush of {node.Name} fails");
        node.Disk.FailNextFlush();
    }

    /// <summary>Limits the free space on a node's disk.</summary>
    /// <param name="node">The node.</param>
    /// <param name="freeBytes">The number of free bytes.</param>
    public void FillDisk(SimulatedNode node, long freeBytes)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault($"{node.Name} has {freeBytes} bytes free");
        if (freeBytes != long.MaxValue) Invariants.Recorder?.FaultInjected("full-disk", node);
        node.Disk.Fill(freeBytes);
    }

    /// <summary>Replaces the disk of a stopped node with an empty one.</summary>
    /// <param name="node">The node.</param>
    public void Wipe(SimulatedNode node)
    {
        RequireCrashed(node);
        TraceFault($"wipe {node.Name}");
        node.WipeDisk();
        Invariants.Recorder?.DiskChanged("wipe", node);
        Coverage.Wipes++;
    }

    private static void RequireCrashed(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node.IsRunning) throw new InvalidOperationException($"{node.Name} is running; crash it first");
    }
}
