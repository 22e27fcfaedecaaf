using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: while a snapshot transfer or a backup has a snapshot open, the node neither deletes nor changes the snapshot, and
/// keeps the value files that it refers to. This needs its own check, because a transfer that loses a file simply restarts, which would
/// hide the bug.
/// </summary>
internal sealed class ReadFilesStay : ClusterInvariant
{
    private readonly Dictionary<int, TrackedNode> _nodes = [];

    public void Check(SimulatedNode node)
    {
        if (!_nodes.TryGetValue(node.Number, out var tracked)) _nodes[node.Number] = tracked = new();
        if (node.Snapshot is { } newest) tracked.Snapshots[newest.Path] = newest;

        // Nothing can have changed unless the disk has performed an operation since the last check.
        if (tracked.DiskSteps == node.Disk.Steps) return;
        tracked.DiskSteps = node.Disk.Steps;
        foreach (var snapshot in tracked.Snapshots.Values)
        {
            if (node.Disk.IsOpen(snapshot.Path)) Check(node, snapshot);
            else if (snapshot.Path != node.Snapshot?.Path) tracked.Snapshots.Remove(snapshot.Path);
        }
    }

    public override void Crashed(SimulatedNode node) => _nodes.Remove(node.Number);

    private void Check(SimulatedNode node, SnapshotFile snapshot)
    {
        if (!node.Disk.FilesUnder(Path.GetDirectoryName(snapshot.Path)!).Contains((snapshot.Path, (int)snapshot.SizeBytes)))
            Require(false, $"{node.Name} has deleted or changed {snapshot.Path} while it is being read");
        if (snapshot.References is not { } references || node.Values.Store is not { } store) return;
        var existing = node.Disk.FilesUnder(node.ValueDirectory).Select(file => file.Path).ToHashSet();
        foreach (var number in references.Files)
        {
            if (!existing.Contains(store.Files.GetPath(number)) && !node.Values.WasCorruptedAt(ValueFiles.ToLocation(number, 0)))
                Require(false, $"{node.Name} has deleted {store.Files.GetPath(number)} while {snapshot.Path} is being read");
        }
    }

    private sealed class TrackedNode
    {
        public Dictionary<string, SnapshotFile> Snapshots { get; } = [];

        public int DiskSteps { get; set; }
    }
}
