using System.Text;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The simulator's <see cref="FaultKind.DamageValues"/> fault: flips bits in, truncates or deletes the value files (which hold large
/// values) or index files (the SSTables of the key index) of a running or stopped node. The node must repair itself from the other
/// members, so the fault stays within the <see cref="DataLossLimit"/>.
/// </summary>
internal sealed class ValueCorruptionFault(
    SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, FaultActions actions, SimulatedNode node)
{
    private const int MaxFlips = 8;

    /// <summary>
    /// The key that <see cref="BlockWrite"/> corrupts. It needs a value that is only on disk, and the simulated clients overwrite their own
    /// keys too quickly for that, so no client uses this key.
    /// </summary>
    private const string Key = "fragile";
    private const string Value = "a value that is too large to stay in memory";

    private static readonly TimeSpan s_writeTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether this fault has chosen an index file, after which <see cref="ListFiles"/> returns index files as well as value files.
    /// </summary>
    private bool _includesIndex;

    public void Begin(TimeSpan duration)
    {
        if (!random.OneIn(3))
        {
            CorruptFiles(duration);
            return;
        }

        cluster.Put(node, Key, Value);
        after(s_writeTime, () => BlockWrite(duration));
    }

    private bool TryBegin()
    {
        if (node.Values.Store is not { Files.IsEmpty: false } || !actions.MayLoseData(node, DataLoss.Partial)) return false;
        cluster.TraceFault("damage-values", node, $"value files of {node.Name} are damaged");
        return true;
    }

    /// <summary>
    /// Corrupts a value and then sends a compare-and-set that must read it, which keeps the node from applying its log. Usually the peers'
    /// copies of the value (<c>ValueReply</c>) are also dropped for a while. If the peers compact the value meanwhile, only a snapshot can
    /// repair the node.
    /// </summary>
    private void BlockWrite(TimeSpan duration)
    {
        if (!TryBegin()) return;
        if (node.Values.VersionsInFiles.FirstOrDefault(version => Encoding.UTF8.GetString(version.Key) == Key) is { } stored)
            FlipBit(stored);
        if (!random.OneIn(4))
            actions.BeginNetworkFault(() => cluster.Drop(message => message.Kind == nameof(ValueReply)), duration);
        cluster.CompareAndSet(node, Key, Value, Value);
    }

    private void CorruptFiles(TimeSpan duration)
    {
        if (!TryBegin()) return;
        var stopsNode = random.OneIn(2);
        var flipsBits = random.OneIn(2);
        if (flipsBits) FlipBits();

        // Index.Older holds the on-disk layers of the key index. If it has SSTables, sometimes corrupt one of those too.
        if (node.Actors!.View.State.View.Index.Older.Files is [_, ..] indexes && random.OneIn(3))
            FlipBit(random.Pick(indexes).File);
        if (!stopsNode)
        {
            if (!flipsBits) Truncate(ListFiles().SkipLast(1).Where(IsComplete));
            return;
        }

        actions.StopForMaintenance(node);
        if (!flipsBits && random.OneIn(2)) Truncate(ListFiles());
        else if (!flipsBits) Delete();
        after(duration, () => actions.StartNode(node));
    }

    private List<(string Path, int Length)> ListFiles() =>
        [.. node.Disk.FilesUnder(node.ValueDirectory).Where(file => _includesIndex || Path.GetExtension(file.Path) == ValueFiles.Suffix)];

    /// <summary>
    /// Whether the node has finished writing a file, so that it has no handle for appending. If the node has no index files, every file
    /// counts as complete, because only the last value file can then be open and the caller skips it.
    /// </summary>
    private bool IsComplete((string Path, int Length) file) => !node.View.Index.HasFiles
        || node.Values.Store!.Files.Find(ValueFiles.ParseNumber(Path.GetFileName(file.Path))!.Value) is { AppendHandle: null };

    private void FlipBit(ValueFile index)
    {
        _includesIndex = true;
        var (path, length) = ListFiles().Find(file => file.Path == node.Values.Store!.Files.GetPath(index.Number));
        if (length == 0) return;
        node.Disk.FlipBit(path, random.Below(length), (int)random.Below(8));
        RecordCorruption(path);
    }

    /// <summary>
    /// Flips bits in random values. Half of the faults choose only among each key's newest value, because the clients read only those.
    /// </summary>
    private void FlipBits()
    {
        var versions = (random.OneIn(2) ? node.Values.VersionsInFiles : node.Values.VersionsInFiles.DistinctBy(version => version.Key))
            .ToList();
        for (var flips = 1 + random.Below(MaxFlips); flips > 0 && versions.Count > 0; flips--)
            FlipBit(random.Pick(versions));
    }

    private void FlipBit(StoredValue value)
    {
        var location = value.Reference!.Value.Location;
        var path = node.Values.Store!.Files.GetPath(ValueFiles.GetNumber(location));

        // A location holds the file number in its upper half and the offset within the file in its lower 32 bits.
        var offset = (uint)location + random.Below(value.ValueLength);
        if (!ListFiles().Any(file => file.Path == path && offset < file.Length)) return;
        node.Disk.FlipBit(path, offset, (int)random.Below(8));
        RecordCorruption(path);
    }

    /// <summary>Truncates a random half of the files.</summary>
    /// <remarks>
    /// Do not pass a file that is being written. The simulated disk would append at the shortened end, whereas a real process would keep
    /// writing at its old offset.
    /// </remarks>
    private void Truncate(IEnumerable<(string Path, int Length)> files)
    {
        foreach (var (path, length) in files.Where(file => file.Length > 0 && random.OneIn(2)))
        {
            node.Disk.Truncate(path, random.Below(length));
            RecordCorruption(path);
        }
    }

    private void Delete()
    {
        var deletesAll = random.OneIn(2);
        foreach (var (path, _) in ListFiles().Where(_ => deletesAll || random.OneIn(2)))
        {
            node.Disk.Delete(path);
            RecordCorruption(path);
        }

        node.Disk.FlushDirectory(node.ValueDirectory);
    }

    private void RecordCorruption(string path)
    {
        node.Values.RecordCorruption(path);
        cluster.Coverage.Values.CorruptedFiles++;
    }
}
