using ActorQuorum.Core;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Models;

/// <summary>
/// A deterministic simulation of a full cluster: three nodes have small disks of different sizes, and the store is filled until writes are
/// rejected.
/// </summary>
/// <remarks>
/// All invariants are checked at every step, and the scenario verifies that:
/// <list type="number">
/// <item>A member that was down while the values were replaced catches up without losing its log or its vote.</item>
/// <item>A member with a wiped disk rejoins.</item>
/// <item>Deletes and a compaction free space.</item>
/// <item>A member can continue as a single-node cluster with the same data.</item>
/// </list>
/// </remarks>
internal sealed class FullStoreRun
{
    private const int MinCapacityBytes = 400_000;
    private const int MinValueBytes = 2000;
    private const int MaxKeys = 1000;
    private const double SettleSeconds = 120;

    /// <summary>Longer than a node needs to notice a smaller disk and report it to the others.</summary>
    private static readonly TimeSpan s_noticeTime = TimeSpan.FromSeconds(70);

    private readonly SplitMix64 _random;
    private readonly List<string> _keys = [];
    private int _puts;

    public FullStoreRun(SimulationOptions options)
    {
        _random = new(options.Seed ^ 0xF011_D15C);

        // InstallBytes limits the memory for installing a received snapshot in a running node. A third of the seeds set it to zero, so that
        // a node must restart and load the snapshot from its disk.
        long? installBytes = _random.OneIn(3) ? 0 : null;
        Cluster = new(3, options.Seed, node => node with
        {
            Election = node.Election with { Heartbeat = TimeSpan.FromMilliseconds(250), Timeout = TimeSpan.FromSeconds(2) },
            Snapshot = new() { SizeBytes = 16_000, TrailingSizeBytes = 8000, ChunkSizeBytes = 8 << 10, RateBytes = 256 << 10 },
            Log = node.Log with
            {
                SegmentSizeBytes = 8000, ReserveBytes = 24_000, ValueBatchBytes = 2000, CacheSizeBytes = 0, InstallBytes = installBytes,
            },
        });
        Cluster.WriteTraceTo(options.Trace);
        foreach (var node in Cluster.Nodes) node.ReloadRequested = Reload;
    }

    public SimulatedCluster Cluster { get; }

    /// <exception cref="GuaranteeViolationException">The cluster violated a guarantee.</exception>
    public SimulationReport Execute()
    {
        try
        {
            foreach (var node in Cluster.Nodes) node.Disk.CapacityBytes = MinCapacityBytes + _random.Below(MinCapacityBytes);
            Cluster.RunFor(s_noticeTime);
            Fill();
            var smallest = Cluster.Nodes.MinBy(node => node.Disk.CapacityBytes)!;
            CrashAndRejoin(_random.OneIn(4) ? Cluster.Nodes[0] : smallest);
            WipeAndRejoin(smallest);
            ReplaceKeys(every: 5);
            Converge();
            ContinueSolo(smallest);
        }
        catch (Exception failure) when (failure is TimeoutException or IOException)
        {
            throw new GuaranteeViolationException("MemberComesBack", failure.Message);
        }

        return new(0, Cluster.TraceHash, Cluster.Now, Cluster.Steps, Cluster.Coverage);
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition) throw new GuaranteeViolationException("MemberComesBack", problem);
    }

    /// <summary>
    /// Writes new keys until the cluster keeps rejecting them. The store must then occupy at least half of the smallest disk.
    /// </summary>
    private void Fill()
    {
        var wantedBytes = Cluster.Nodes.Min(node => node.Disk.CapacityBytes) / 2;

        // Stop after two failed puts in a row. While the store is still too small, allow up to ten, because the nodes may still be freeing
        // space.
        for (var rejections = 0; rejections < 2 || (rejections < 10 && Cluster.Leader?.Actors!.View.State.StoreBytes < wantedBytes);)
        {
            var key = $"key{_random.Below(MaxKeys)}-{++_puts}";
            var value = string.Concat(Enumerable.Repeat(key, (MinValueBytes + (int)_random.Below(MinValueBytes)) / key.Length));
            var error = SendToLeader(leader => Cluster.Put(leader, key, value));
            if (error != QuorumError.NoSpace) _keys.Add(key);
            rejections = error is null ? 0 : rejections + 1;
            Cluster.RunFor(TimeSpan.FromSeconds(error is null ? 0.05 : 4));
            Require(_keys.Count < MaxKeys, "the cluster accepts more than its disks can hold");
        }

        var storeBytes = Cluster.RunUntilLeader().Actors!.View.State.StoreBytes;
        Require(storeBytes >= wantedBytes, $"the cluster refuses puts at {storeBytes} bytes, which is less than {wantedBytes}");
    }

    /// <summary>Deletes some keys, compacts, and fills the store again.</summary>
    private void ReplaceKeys(int every)
    {
        foreach (var key in _keys.Where((_, i) => i % every == 0).ToList())
        {
            Require(SendToLeader(leader => Cluster.Delete(leader, key)) is null, "the full store refuses a delete");
            _keys.Remove(key);
        }

        SendToLeader(leader => Cluster.Compact(leader, leader.Revision));
        Cluster.RunFor(TimeSpan.FromSeconds(10));
        var before = _keys.Count;
        Fill();
        Require(_keys.Count > before, "deletes and a compaction have freed no space");
    }

    private void CrashAndRejoin(SimulatedNode node)
    {
        // The incarnation identifies the node's data directory, so it changes if the node discards its data.
        var incarnation = node.Incarnation;
        Cluster.Crash(node);
        ReplaceKeys(every: 1 + (int)_random.Below(3));
        Cluster.Network.SnapshotCutPerThousand = (int)_random.Below(20);
        Cluster.Restart(node);
        for (var crashes = _random.Below(3); crashes > 0; crashes--)
        {
            Cluster.RunFor(_random.Below(TimeSpan.FromSeconds(3)));
            Cluster.Crash(node, _random.PickCrashMode());
            Cluster.Restart(node);
        }

        Converge();
        Require(node.Incarnation == incarnation, $"{node.Name} has given up its log and its vote");
    }

    private void WipeAndRejoin(SimulatedNode node)
    {
        var capacityBytes = node.Disk.CapacityBytes;
        Cluster.Crash(node);
        Cluster.Wipe(node);
        node.Disk.CapacityBytes = capacityBytes;
        Cluster.Restart(node);
        Converge();
    }

    /// <summary>Turns a member into a new single-node cluster (<i>solo</i>), and checks that it has kept its data.</summary>
    private void ContinueSolo(SimulatedNode node)
    {
        var content = node.Content;
        Cluster.Crash(node, CrashMode.KeepAll);
        var soloNode = Cluster.MakeSolo(node);
        Cluster.Restart(soloNode);
        Cluster.RunUntil(() => soloNode.Role == Role.Leader && soloNode.AppliedIndex == soloNode.Core.Log.LastIndex, "it leads",
            SettleSeconds);
        Require(soloNode.Content.ToHashSet().SetEquals(content), $"{node.Name} has other keys or values after solo");
    }

    /// <summary>Restarts a node that has asked to reload its state from its disk.</summary>
    private void Reload(SimulatedNode node) => Cluster.Simulation.After(TimeSpan.Zero, () =>
    {
        Cluster.Crash(node, CrashMode.ProcessOnly);
        Cluster.Restart(node);
    });

    private void Converge()
    {
        Cluster.RunUntilConverged(SettleSeconds);
        Cluster.RunUntil(
            () => Cluster.Nodes.All(node =>
                node.IsRunning && node.CanVote && !node.Actors!.View.CannotCatchUp),
            "every member has caught up, and may vote", SettleSeconds);
        Cluster.RunUntilValueFilesAreHealthy(SettleSeconds);
        Cluster.RunUntilConverged(SettleSeconds);
        Require(Cluster.Nodes.Select(node => node.Digest).Distinct().Count() == 1, "the members have different states");
    }

    private QuorumError? SendToLeader(Func<SimulatedNode, SimulatedRequest> send)
    {
        var request = send(Cluster.RunUntilLeader(SettleSeconds));
        Cluster.RunUntil(() => request.IsEnded, "the request has ended", SettleSeconds);
        return request.Error;
    }
}
