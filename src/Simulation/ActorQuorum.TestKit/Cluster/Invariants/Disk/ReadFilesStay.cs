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
    private readonly Dictionary<string, SnapshotFile> _snapshots = [];
    private int _diskSteps;

    public void Check(SimulatedNode node)
    {
        if (node.Snapshot is { } newest) _snapshots[newest.Path] = newest;

        // Nothing can have changed unless the disk has performed an operation since the last check.
        if (_diskSteps == node.Disk.Steps) return;
        _diskSteps = node.Disk.Steps;
        foreach (var snapshot in _snapshots.Values)
        {
            if (node.Disk.IsOpen(snapshot.Path)) Check(node, snapshot);
            else if (snapshot.Path != node.Snapshot?.Path) _snapshots.Remove(snapshot.Path);
        }
    }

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
}
