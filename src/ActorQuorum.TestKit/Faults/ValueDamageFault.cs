using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>Damages the value files of a running or a stopped node, while all other members have intact copies.</summary>
internal sealed class ValueDamageFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions, SimulatedNode node)
{
    private const int MaxFlips = 8;

    public void Begin(TimeSpan duration)
    {
        if (node.Values.Store is not { Files.IsEmpty: false } store || !node.IsRunning || actions.IsDown(node)) return;
        if (cluster.Members.Count <= 2 || !cluster.HasHealthyMembers) return;
        if (cluster.Nodes.Any(other => other != node && other.Values.HasDamage)) return;
        cluster.TraceFault($"value files of {node.Name} are damaged");
        cluster.Invariants.Recorder?.FaultInjected("damage-values", node);

        // Without copies, the node stays blocked until the others have compacted the value. It then needs a snapshot.
        if (random.Below(2) == 0)
            actions.BeginNetworkFault(() => cluster.Network.Drop = message => message.Kind == nameof(ValueReply), duration * 2);
        var isStopped = random.Below(2) == 0;
        if (random.Below(2) == 0) FlipBits(store);
        else if (!isStopped) Truncate(ListFiles().SkipLast(1));
        else
        {
            actions.StopForMaintenance(node);
            if (random.Below(2) == 0) Truncate(ListFiles());
            else Delete();
        }

        if (!isStopped) return;
        if (node.HasProcess) actions.StopForMaintenance(node);
        after(duration, () => actions.StartNode(node));
    }

    private IReadOnlyList<(string Path, int Length)> ListFiles() => node.Disk.FilesUnder(node.ValueDirectory);

    /// <summary>Half of the faults choose among the newest values, because only those can block a write.</summary>
    private void FlipBits(ValueStore store)
    {
        var versions = random.Below(2) == 0 ? node.Values.Stored : node.Values.Stored.DistinctBy(version => version.Key);
        var (values, lengths) = (versions.Select(version => version.Reference!.Value).ToList(), ListFiles().ToDictionary());
        for (var flips = 1 + random.Below(MaxFlips); flips > 0 && values.Count > 0; flips--)
        {
            var value = values[(int)random.Below(values.Count)];
            var path = store.Files.GetPath(ValueFiles.GetNumber(value.Location));
            var offset = (uint)value.Location + random.Below(value.Length);
            if (offset >= lengths.GetValueOrDefault(path)) continue;
            node.Disk.FlipBit(path, offset, (int)random.Below(8));
            Record(path);
        }
    }

    /// <remarks>Do not pass a file that is being written. Unlike a real file, a simulated one would continue at its new end.</remarks>
    private void Truncate(IEnumerable<(string Path, int Length)> files)
    {
        foreach (var (path, length) in files.Where(file => file.Length > 0 && random.Below(2) == 0))
        {
            node.Disk.Truncate(path, random.Below(length));
            Record(path);
        }
    }

    private void Delete()
    {
        var deletesAll = random.Below(2) == 0;
        foreach (var (path, _) in ListFiles().Where(_ => deletesAll || random.Below(2) == 0))
        {
            node.Disk.Delete(path);
            Record(path);
        }

        node.Disk.FlushDirectory(node.ValueDirectory);
    }

    private void Record(string path)
    {
        node.Values.RecordDamage(path);
        cluster.Coverage.Values.DamagedFiles++;
    }
}
